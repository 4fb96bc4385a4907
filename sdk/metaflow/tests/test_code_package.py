"""The code package has the files that any bundle would have."""

import json
import subprocess
import sys

from test_front_ends import FLOW


def test_untracked_and_ignored_files_stay_out(node, tmp_path):
    source = FLOW.format(name="Packed", cron="0 6 * * *", timezone="UTC")
    (tmp_path / "flow.py").write_text("import imported\n" + source)
    for name in (
        "imported.py",
        "tracked.json",
        "scratch.py",
        "key.json",
        "ignored.json",
        "named.json",
    ):
        (tmp_path / name).write_text("{}")
    (tmp_path / ".gitignore").write_text("ignored.json\n")
    (tmp_path / ".tuttiignore").write_text("!named.json\n")
    for words in (["init", "-q"], ["add", "tracked.json"]):
        subprocess.run(["git", *words], cwd=tmp_path, check=True)
    done = subprocess.run(
        [sys.executable, "flow.py", "--no-pylint", "--package-suffixes=.json", "tutti", "create"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=True,
    )
    try:
        assert "lacks ignored.json, key.json, scratch.py," in done.stderr
        listed = json.dumps(node.get("/workflows/Packed/versions/latest/files"))
        assert all(
            name in listed for name in ("flow.py", "imported.py", "tracked.json", "named.json")
        )
        assert not any(name in listed for name in ("key.json", "scratch.py", "ignored.json"))
    finally:
        node.ok("DELETE", "/workflows/Packed")
