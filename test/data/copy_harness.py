"""Runs the host of Copy steps in the test's own process, which saves importing Arrow for each case."""

import json
import os
import pathlib
import time

import pytest
from host_harness import Fork

from tutti._data import external_id, stop
from tutti._data.copy import run, settings, step
from tutti._data.errors import DataError


def _run_until_commit(directory, variables, entries, signal_number):
    def report(text, wait=True):
        pathlib.Path(".external_id").write_text(text)
        if "transaction" in text:
            os.kill(os.getpid(), signal_number)
            while not stop.requested():
                time.sleep(0.01)

    os.chdir(directory)
    os.environ.update(variables, TUTTI_WORK_DIR=str(directory))
    external_id.report = report
    step.main({"copy": entries})


class Copier:
    def __init__(self, directory, monkeypatch):
        self.directory = directory
        self.external_ids = []
        self._monkeypatch = monkeypatch
        monkeypatch.setattr("tutti._runtime.run_warnings._pending", {})
        monkeypatch.chdir(directory)
        monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
        monkeypatch.setenv("TUTTI_OUTPUT", str(directory / ".output"))
        monkeypatch.setattr(
            external_id, "report", lambda text, wait=True: self.external_ids.append(text)
        )

    def file(self, content, name="in.csv", **options):
        (self.directory / name).write_bytes(
            content.encode() if isinstance(content, str) else content
        )
        return {"path": name, **options}

    def _prepare(self, source, target, earlier, entries):
        if target and ("table" in target or target.get("format") == "delta"):
            entries.setdefault("evolve", True)  # As a push does.
        for side, location in (("from", source), ("to", target)):
            if location and "connection" in location:
                (self.directory / f".{side}").write_text(json.dumps(location["connection"]))
                self._monkeypatch.setenv(
                    f"TUTTI_CONNECTION_{side.upper()}", str(self.directory / f".{side}")
                )
                location = location | {"connection": location["connection"]["name"]}
            if location:
                entries[side] = location
        self._monkeypatch.setenv("TUTTI_EXTERNAL_ID", earlier)

    def interrupted(self, signal_number, source, target, **entries):
        """Runs the step in a process that gets the signal when all rows are written. Returns its exit code and its external ID."""
        self._prepare(source, target, "", entries)
        process = Fork(_run_until_commit, self.directory, dict(os.environ), entries, signal_number)
        return process.wait(), (self.directory / ".external_id").read_text()

    def __call__(self, source, target=None, *, params=None, earlier="", **entries):
        """Returns the artifact, with the outputs. The `connection` of a location is the content of its file."""
        self._prepare(source, target, earlier, entries)
        (self.directory / ".output").write_text('{"params": {}, "artifacts": {}}')
        with self._monkeypatch.context() as patch:
            patch.setattr("tempfile.tempdir", str(self.directory))
            run.run(settings.parse(entries), params or {})
        document = json.loads((self.directory / ".output").read_text())
        return document["artifacts"].get("tutti_data", {}) | {
            name: param["value"] for name, param in document["params"].items()
        }

    def error(self, *arguments, **entries):
        with pytest.raises(DataError) as raised:
            self(*arguments, **entries)
        return str(raised.value)

    def records(self, source, **entries):
        """The rows of a source, as JSON objects."""
        self(source, {"path": "records.jsonl"}, **entries)
        return [
            json.loads(line)
            for line in (self.directory / "records.jsonl").read_bytes().splitlines()
        ]
