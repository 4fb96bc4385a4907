"""One Tutti node. The workflows are deployed as one project, and each has a bundle of its own."""

import concurrent.futures
import pathlib
import subprocess
import sys

from processes import ROOT, read_line, request

from . import install, real_work
from .on_airflow import write_dags
from .system import SLOTS, Site
from .workloads import Syntax, Workflow


def tutti_syntax(*, reuse: bool = False, pandas: bool = True, options: str = "") -> Syntax:
    return Syntax(
        "import pandas\nimport tutti" if pandas else "import tutti",
        "@tutti.step(reuse=True)" if reuse else "@tutti.step",
        f"@tutti.workflow({options})" if options else "@tutti.workflow",
        "[{step}({shared}item) for item in tutti.each({arguments})]",
    )


class Tutti:
    output = "value"
    id_prefix = "bench."

    def __init__(
        self,
        site: Site,
        workflows: list[Workflow],
        programs: pathlib.Path,
        *,
        reuse: bool = False,
        dynamic: bool = False,
        pandas: bool = True,
    ) -> None:
        """With `pandas`, even workflows that do not use pandas import it, because the cost of a fork grows with the size of the process."""
        self.start(site, programs, install.python_environment(workflows[0].environment))
        is_real = workflows[0].environment == real_work.ENVIRONMENT
        options = ["dynamic=True"] * dynamic
        sources = {
            workflow.name: workflow.source(
                tutti_syntax(
                    reuse=reuse,
                    pandas=pandas and not is_real,
                    options=", ".join([f"id='{self.id_prefix}{workflow.name}'", *options]),
                )
            )
            for workflow in workflows
        }
        self.deploy(site, programs / "tutti", sources)

    def deploy(self, site: Site, tutti: pathlib.Path, sources: dict[str, str]) -> None:
        site.write("project/tutti.yaml", "project: {name: bench}\n")
        for name, source in sources.items():
            site.write(f"project/{name}.py", source)
        site.call(tutti, "push", "project")

    def start(
        self, site: Site, programs: pathlib.Path, python: pathlib.Path, *options: str
    ) -> None:
        self.server = site.start(
            programs / "tuttid",
            "--data",
            site.directory / "data",
            "--http",
            "127.0.0.1:0",
            "--process-slots",
            str(SLOTS),
            "--python",
            python,
            *options,
            stdout=subprocess.PIPE,
        )
        self.url = "http://" + read_line(self.server).split()[1].removeprefix("http=")
        self.runs: dict[str, str] = {}
        site.variables |= {
            "TUTTI_SERVER": self.url,
            "TUTTI_PYTHON": str(python),
            "PYTHONPATH": str(ROOT / "sdk/python/src"),
        }

    def run(self, workflows: list[Workflow]) -> None:
        for workflow in workflows:
            url = f"{self.url}/api/v3/workflows/{self.id_prefix}{workflow.name}"
            started = request(
                f"{url}/versions/active/actions/start", {"initiator": {"type": "manual"}}
            )
            self.runs[workflow.name] = f"{url}/instances/{started['workflow_instance_id']}/runs/1"
        for workflow in workflows:
            url = self.runs[workflow.name]
            while (status := request(f"{url}/status?wait_ms=10000")["status"]) in (
                "CREATED",
                "IN_PROGRESS",
            ):
                pass
            if status != "SUCCEEDED":
                sys.exit(f"{workflow.name} is {status}: {request(f'{url}/why')}")

    def result(self, workflow: Workflow) -> int:
        return int(
            request(f"{self.runs[workflow.name]}/steps/result/attempts/latest")["params"][
                self.output
            ]["evaluated_result"]
        )


class FilesOnTutti(Tutti):
    """Pushes each file with a command of its own, which imports the libraries again."""

    id_prefix = ""

    def deploy(self, site: Site, tutti: pathlib.Path, sources: dict[str, str]) -> None:
        def push(name: str) -> None:
            file = site.write(f"{name}/{name}.py", sources[name])
            site.call(tutti, "push", file.name, cwd=file.parent)

        with concurrent.futures.ThreadPoolExecutor(SLOTS) as pool:
            list(pool.map(push, sources))


class DagsOnTutti(Tutti):
    """Runs the DAG files of the system `airflow`, with the same packages and log level."""

    output = "xcom_return_value"
    id_prefix = ""

    def __init__(self, site: Site, workflows: list[Workflow], programs: pathlib.Path) -> None:
        self.start(site, programs, install.python_environment("airflow"))
        site.variables["PYTHONPATH"] += f":{ROOT / 'sdk/airflow/src'}"
        write_dags(site, workflows)
        site.write(
            "tutti-airflow.toml",
            '[env]\nAIRFLOW__LOGGING__LOGGING_LEVEL = "WARNING"\nAIRFLOW__CORE__MAX_MAP_LENGTH = "1000000"\n',
        )
        site.call(programs / "tutti", "push", "dags")
