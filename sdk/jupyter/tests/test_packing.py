"""Which files of the input folder a job uploads."""

import asyncio
import pathlib

import pytest
from lab_harness import write_notebook
from packing_cases import Case, Packed, check_packing, each_packing_case, start_shared_node


@each_packing_case
def test_the_input_folder_follows_the_rule_of_all_packers(
    case: Case, tmp_path: pathlib.Path
) -> None:
    from tutti_jupyter.definition import pack

    def pack_folder(root: pathlib.Path) -> Packed:
        write_notebook(root / "a.ipynb", "")
        form = {"runtime_environment_name": "", "package_input_folder": True}
        bundle = pack(str(root / "a.ipynb"), form)
        names = [pathlib.Path(file).relative_to(root).as_posix() for file in bundle.files]
        assert "a.ipynb" in names
        return Packed(names, bundle.undecided, "")

    # The form cannot show a notice, so it leaves out no untracked file.
    undecided = [*case.get("undecided", ()), *case.get("untracked", ())]
    check_packing(case | {"untracked": [], "undecided": undecided}, tmp_path, pack_folder)


def test_a_shared_server_does_not_get_an_untracked_file(
    tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from jupyter_scheduler.exceptions import SchedulerError
    from jupyter_scheduler.models import CreateJobDefinition
    from tutti_jupyter import TuttiEnvironments, TuttiScheduler

    (root := tmp_path / "root").mkdir()
    write_notebook(root / "a.ipynb", "")
    (root / "token.txt").write_text("made up")
    job = CreateJobDefinition(
        name="a", input_uri="a.ipynb", runtime_environment_name="", package_input_folder=True
    )
    node = start_shared_node(tmp_path)
    try:
        monkeypatch.setenv("TUTTI_SERVER", node.url)
        scheduler = TuttiScheduler(str(root), TuttiEnvironments(), db_url="")
        with pytest.raises(SchedulerError, match=r"does not track: token\.txt\."):
            asyncio.run(scheduler.create_job_definition(job))
        assert node.get("/workflows")["elements"] == []
    finally:
        node.stop()
