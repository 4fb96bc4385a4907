"""Finds the user's code on the call stack."""

from __future__ import annotations

import os
import sys
import sysconfig
from types import FrameType

# Code objects name their files as `sys.path` does, which can contain "..".
_PACKAGE = tuple(
    os.path.dirname(os.path.dirname(path)) + os.sep
    for path in (__file__, os.path.abspath(__file__))
)
# `pip install --user`, the system's packages and `uv run --with` have directories of their own.
_SITES = (
    path
    for path in map(str, sys.path)
    if os.path.basename(path) in ("site-packages", "dist-packages")
)
_LIBRARIES = tuple(
    {
        os.path.normcase(path) + os.sep
        for path in (*map(sysconfig.get_path, ("stdlib", "purelib", "platlib")), *_SITES)
    }
)


def add_library_directory(directory: str) -> None:
    """For installed packages that were added to the import path after the start."""
    global _LIBRARIES  # noqa: PLW0603
    _LIBRARIES = (*_LIBRARIES, os.path.normcase(directory) + os.sep)


def is_package_file(path: str) -> bool:
    return path.startswith(_PACKAGE)


def is_user_file(path: str) -> bool:
    return not path.startswith((*_PACKAGE, "<frozen", "<string>")) and not os.path.normcase(
        path
    ).startswith(_LIBRARIES)


def format_location(path: str, line: int | None) -> str:
    try:
        relative = os.path.relpath(path) if os.path.isabs(path) else path
    except ValueError:  # It is on another drive.
        relative = path
    return f"{path if relative.startswith('..') else relative}:{line}"


def calling_frames(root: FrameType | None = None) -> list[FrameType]:
    """The frames outside this package, from the innermost up to `root`."""
    frames = []
    frame: FrameType | None = sys._getframe()
    while frame is not None and frame is not root:
        if not is_package_file(frame.f_code.co_filename):
            frames.append(frame)
        frame = frame.f_back
    return frames


def user_location() -> str:
    frames = calling_frames()
    if not frames:
        return ""
    # Code from `exec` is the user's, except for the special methods that libraries such as dataclasses generate.
    frame = next(
        (
            frame
            for frame in frames
            if is_user_file(frame.f_code.co_filename)
            or (
                frame.f_code.co_filename == "<string>" and not frame.f_code.co_name.startswith("__")
            )
        ),
        frames[0],
    )
    return format_location(frame.f_code.co_filename, frame.f_lineno)


def function_location(function: object) -> str:
    code = getattr(function, "__code__", None)
    return format_location(code.co_filename, code.co_firstlineno) if code else ""
