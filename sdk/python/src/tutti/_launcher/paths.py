"""The directories that Python imports from."""

from __future__ import annotations

import io
import os


def bundle_directories(bundle: str | None) -> list[str]:
    # Airflow puts the user's directories after the installed packages, where they cannot change what a parent has imported.
    if bundle and os.access(f"{bundle}/.tutti/own-import-path", os.F_OK):
        return [f"{bundle}/.tutti/lib"]
    return (
        [
            path
            for path in (bundle, f"{bundle}/src", f"{bundle}/.tutti/lib")
            if os.access(f"{path}/", os.F_OK)
        ]
        if bundle
        else []
    )


def listed_directories(bundle: str | None) -> list[str]:
    """The entry point of Python steps puts these before all others."""
    if not bundle or not os.access(listing := f"{bundle}/.tutti/import-paths", os.F_OK):
        return []
    return [
        os.path.normpath(f"{bundle}/{line}") for line in read_bytes(listing).decode().splitlines()
    ]


def start_directory(bundle: str) -> str:
    """The directory of the bundle whose copy becomes the working directory of a step."""
    listing = f"{bundle}/.tutti/start-directory"
    return f"{bundle}/{os.fsdecode(read_bytes(listing))}" if os.access(listing, os.F_OK) else bundle


def is_installed(path: str) -> bool:
    return "-packages/" in path or path.startswith(os.path.dirname(os.__file__))


def file_of(module: object) -> str:
    try:
        path = object.__getattribute__(module, "__dict__").get(
            "__file__"
        )  # Does not load a lazy module.
    except (AttributeError, TypeError):
        return ""
    return path if isinstance(path, str) else ""


def read_bytes(path: str) -> bytes:
    with io.FileIO(path) as file:
        return file.readall()
