"""`export`: how the `tutti` program gets the definitions and bundles of a Python file."""

from __future__ import annotations

import gc
import json
import os
import sys
from argparse import Namespace

from tutti._project.export import export_file
from tutti._project.in_place import in_place_directory, is_local_push, pushing_in_place
from tutti._project.manifest import write_manifest
from tutti._project.reporting import USER_ERROR, print_error, record_warnings
from tutti._project.selection_reads import report_selection_reads


def main(options: Namespace) -> int:
    directory = os.path.abspath(options.out)
    report_selection_reads(directory)
    is_local = is_local_push()
    # Whatever the user's module prints, also from native code, must not mix with the manifest.
    with os.fdopen(os.dup(1), "w") as output, pushing_in_place(in_place_directory()):
        # The `tutti` program names another descriptor while it filters the notices on standard error.
        os.dup2(int(os.environ.pop("TUTTI_EXPORT_OUTPUT", "") or 2), 1)
        sys.argv = [options.source]
        record_warnings()
        try:
            if options.request:
                from tutti._project.directory import export_directory

                with open(options.request, "rb") as file:
                    request = json.load(file)
                manifest = export_directory(
                    options.source, request["files"], request["definitions"], directory, is_local
                )
            else:
                named, exported = export_file(options.source, is_local)
                manifest = write_manifest(exported, named, directory)
        except (Exception, SystemExit) as error:
            print_error(options.source, error)
            return USER_ERROR
        output.write(json.dumps(manifest))
    gc.freeze()  # At exit, Python would search all objects of the libraries for garbage several times.
    return 0
