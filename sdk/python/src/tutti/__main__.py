"""`python -m tutti export FILE[:NAME] --out DIR`: how the CLI gets the definitions and bundles of a Python file."""

from __future__ import annotations

import argparse
import json
import os
import sys

from tutti._project.directory import export_directory
from tutti._project.export import export
from tutti._project.loader import load_workflows
from tutti._project.manifest import write_manifest
from tutti._project.reporting import USER_ERROR, print_error


def main() -> int:
    parser = argparse.ArgumentParser("python -m tutti", description="Used by `tutti run`, `push`, `validate` and `convert`.")
    command = parser.add_subparsers(dest="command", required=True).add_parser("export", help="write the definitions and bundles of a file")
    command.add_argument("source", metavar="FILE[:NAME]")
    command.add_argument("--out", required=True, metavar="DIR")
    command.add_argument("--request", metavar="JSON", help="the source is a project, and this file lists its `files` and `definitions`")
    arguments = parser.parse_args()
    directory = os.path.abspath(arguments.out)
    # Whatever the user's module prints, also from native code, must not mix with the manifest.
    with os.fdopen(os.dup(1), "w") as output:
        os.dup2(2, 1)
        sys.argv = [arguments.source]
        if sys.path[0] == os.getcwd():  # `python -m` has added it, but a step would not have it.
            del sys.path[0]
        try:
            if arguments.request:
                with open(arguments.request, "rb") as file:
                    request = json.load(file)
                manifest = export_directory(arguments.source, request["files"], request["definitions"], directory)
            else:
                named = load_workflows(arguments.source)
                manifest = write_manifest(export(list(named.values())), named, directory)
        except (Exception, SystemExit) as error:
            print_error(arguments.source, error)
            return USER_ERROR
        output.write(json.dumps(manifest))
    return 0


if __name__ == "__main__":
    sys.exit(main())
