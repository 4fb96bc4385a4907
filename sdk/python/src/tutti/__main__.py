"""`python -m tutti export FILE[:NAME] --out DIR`: how the CLI gets the definitions and bundles of a Python file."""

from __future__ import annotations

import argparse
import json
import os
import sys
import traceback

from tutti._project.export import export
from tutti._project.loader import load_workflows
from tutti._project.manifest import write_manifest
from tutti._trace.frames import is_package_file
from tutti.errors import TuttiError

_USER_ERROR = 2


def _print_user_traceback(error: BaseException) -> None:
    summary = traceback.TracebackException.from_exception(error)
    own = [frame for frame in summary.stack if not is_package_file(frame.filename) and "importlib" not in frame.filename]
    if own or isinstance(error, SyntaxError):
        summary.stack[:] = own
    sys.stderr.writelines(summary.format())


def main() -> int:
    parser = argparse.ArgumentParser("python -m tutti", description="Used by `tutti run`, `push`, `validate` and `convert`.")
    command = parser.add_subparsers(dest="command", required=True).add_parser("export", help="write the definitions and bundles of a file")
    command.add_argument("source", metavar="FILE[:NAME]")
    command.add_argument("--out", required=True, metavar="DIR")
    arguments = parser.parse_args()
    directory = os.path.abspath(arguments.out)
    # Whatever the user's module prints, also from native code, must not mix with the manifest.
    with os.fdopen(os.dup(1), "w") as output:
        os.dup2(2, 1)
        sys.argv = [arguments.source]
        try:
            named = load_workflows(arguments.source)
            manifest = write_manifest(export(list(named.values())), named, directory)
        except TuttiError as error:
            print(error if hasattr(error, "location") else f"{arguments.source}: error: {error}", file=sys.stderr)
            return _USER_ERROR
        except (Exception, SystemExit) as error:
            _print_user_traceback(error)
            return _USER_ERROR
        json.dump(manifest, output)
    return 0


if __name__ == "__main__":
    sys.exit(main())
