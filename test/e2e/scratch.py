"""Deletes the temporary files of a test file whose tests all passed. Each node reserves 128 MB, so a suite would fill the disk.

A conftest.py activates this by importing `delete_scratch`. The directories of its session fixtures must be named `session-*`.
"""

import shutil

import pytest


@pytest.fixture(scope="module", autouse=True)
def delete_scratch(tmp_path_factory, request):
    base = tmp_path_factory.getbasetemp()
    before, failed_before = set(base.iterdir()), request.session.testsfailed
    yield
    if request.session.testsfailed > failed_before:
        return
    for path in set(base.iterdir()) - before:
        if path.is_dir() and not path.is_symlink() and not path.name.startswith("session-"):
            shutil.rmtree(path, ignore_errors=True)
            # Otherwise pytest would give the same path to a later test.
            path.mkdir(exist_ok=True)
