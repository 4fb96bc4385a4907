"""The check only warns of what is missing here, but may exist on the nodes."""

import sys

from airflow_harness import make_folder, track, tutti, write
from test_task_environment import dag


def test_the_check_names_a_variable_that_python_or_a_library_reads(node, tmp_path):
    write(tmp_path, {"lib/outside.py": ""})
    folder = make_folder(tmp_path / "root", a="import outside\n" + dag("a", "'x'"))
    path = ":".join([str(tmp_path / "lib"), *sys.path])
    done = tutti(node, "airflow", "check", folder, PYTHONPATH=path)
    assert "needs PYTHONPATH from your shell" in done.stdout


def test_the_interpreter_of_the_nodes_may_have_a_module(node, tmp_path):
    # This interpreter has Airflow, but lacks a module that the one of the check has.
    write(tmp_path, {"lib/outside.py": ""})
    (python := tmp_path / "python").write_text(
        f'#!/bin/sh\nPYTHONPATH=${{PYTHONPATH%%:*}} exec {sys.executable} "$@"\n'
    )
    python.chmod(0o755)
    folder = make_folder(
        tmp_path / "interpreter",
        settings=f"interpreter = '{python}'\nnode_variables = ['PYTHONPATH']",
        a="import outside\n" + dag("a", "'x'"),
    )
    path = ":".join([str(tmp_path / "lib"), *sys.path])
    done = tutti(node, "airflow", "check", folder, PYTHONPATH=path)
    assert "No module named 'outside'" in done.stdout


def test_the_home_on_the_nodes_may_have_a_file(node, tmp_path):
    folder = make_folder(
        root := tmp_path / "home", settings="home = '/srv/a'", b=dag("b", "os.listdir('tables')")
    )
    write(root, {"tables/orders": "", "tables/users": ""})
    track(root, "tables/orders")
    assert "other tasks" in tutti(node, "airflow", "check", folder).stdout
