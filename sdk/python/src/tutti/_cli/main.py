"""Parses the command line, and calls the module that is named like the command.

The options and exit codes are a subset of those of the `tutti` program, so that a command line
works with both. Only the module of the chosen command is imported. Its `main` returns the exit
code, and an expected error becomes one line on standard error.
"""

from __future__ import annotations

import importlib
import io
import os
import sys
from argparse import ArgumentParser, ArgumentTypeError

from tutti._cli.exit_codes import INTERRUPTED, exit_code_of
from tutti.errors import TuttiError


def _number_or_latest(text: str) -> str:
    if text != "latest" and not (text.isdecimal() and int(text) > 0):
        raise ArgumentTypeError("must be a positive number or 'latest'")
    return text


def _login(parser: ArgumentParser) -> None:
    parser.add_argument("url", nargs="?", metavar="URL")
    parser.add_argument(
        "--token-file", metavar="FILE", help="a file with a token; - is standard input"
    )
    parser.add_argument(
        "--no-browser", action="store_true", help="print the login URL and prompt for the code"
    )
    parser.add_argument("--ca-file", metavar="FILE", help="CA certificate that verifies the server")
    parser.add_argument("--cert", metavar="FILE", help="a client certificate")
    parser.add_argument("--key", metavar="FILE", help="the key of the client certificate")


def _push(parser: ArgumentParser) -> None:
    parser.add_argument("source", metavar="FILE.py[:NAME]")
    parser.add_argument(
        "--expected-version",
        type=int,
        metavar="N",
        help="fail unless N is the latest version; 0: none exists",
    )


def _run(parser: ArgumentParser) -> None:
    parser.add_argument("source", metavar="FILE.py[:NAME]|ID")
    parser.add_argument(
        "-p",
        "--param",
        action="append",
        default=[],
        metavar="NAME=VALUE",
        help="set a param of the run; can be repeated",
    )
    parser.add_argument(
        "--literal",
        action="append",
        default=[],
        metavar="NAME=VALUE",
        help="as -p, but an undeclared param is always a string",
    )
    parser.add_argument(
        "--file",
        action="append",
        default=[],
        metavar="NAME=PATH",
        help="upload a file for a file param; can be repeated",
    )
    waiting = parser.add_mutually_exclusive_group()
    waiting.add_argument(
        "-w",
        "--watch",
        action="store_true",
        help="show progress even if standard output is not a terminal",
    )
    waiting.add_argument("--wait", action="store_true", help="wait without showing progress")
    waiting.add_argument(
        "-d", "--detach", action="store_true", help="start the run and return immediately"
    )
    parser.add_argument(
        "--version",
        metavar="V",
        help="start this version of ID: a number, active, latest or default",
    )
    parser.add_argument(
        "--bypass-cache",
        action="store_true",
        help="run cached steps again, and replace their results",
    )
    parser.add_argument(
        "--trial",
        action="store_true",
        help="run FILE as your trial, without triggers, hooks or signals",
    )
    parser.add_argument(
        "--only", metavar="STEP", help="as --trial, but run only this step; needs --from"
    )
    parser.add_argument(
        "--from",
        dest="from_instance",
        type=_number_or_latest,
        metavar="INSTANCE",
        help="take the inputs of --only from here",
    )


def _address(parser: ArgumentParser) -> None:
    parser.add_argument("address", nargs="+", metavar="ID [INSTANCE [STEP]]")
    for name in ("run", "attempt"):
        parser.add_argument(
            f"--{name}",
            type=_number_or_latest,
            default="latest",
            metavar="N",
            help=f"select this {name} instead of the latest",
        )


def _logs(parser: ArgumentParser) -> None:
    _address(parser)
    parser.add_argument(
        "-f", "--follow", action="store_true", help="stream the log until the step finishes"
    )
    parser.add_argument("--stdout", action="store_true", help="print only standard output")
    parser.add_argument(
        "--stderr", action="store_true", help="print only standard error, to standard output"
    )


def _debug(parser: ArgumentParser) -> None:
    _address(parser)
    parser.add_argument(
        "--pdb", action="store_true", help="start the debugger where the step raises an exception"
    )
    parser.add_argument(
        "--trace", action="store_true", help="start the debugger at the first line of the step"
    )
    parser.add_argument(
        "--local-code",
        action="store_true",
        help="run the code in this directory instead of the pushed code",
    )
    parser.add_argument(
        "--checkpoint", action="store_true", help="give the step its last checkpoint"
    )


def _files(parser: ArgumentParser) -> None:
    parser.add_argument("workflow", metavar="ID")
    parser.add_argument(
        "instance", nargs="?", type=_number_or_latest, default="latest", metavar="INSTANCE"
    )
    parser.add_argument(
        "--run",
        type=_number_or_latest,
        default="latest",
        metavar="N",
        help="select this run instead of the latest",
    )
    parser.add_argument("--download", metavar="DIR", help="save the files in this directory")


def _secret(parser: ArgumentParser) -> None:
    parser.add_argument("file", nargs="?", default=".env", metavar="FILE", help="default: .env")
    parser.add_argument(
        "--prefix", metavar="NAME", help="name new secrets NAME/VARIABLE; default: the project"
    )


_COMMANDS = {
    "login": (_login, "log in to a server and save it as a context"),
    "push": (_push, "store the workflows of a Python file as new versions"),
    "run": (_run, "push a workflow, run it and wait for the result"),
    "logs": (_logs, "print the log of a step, or of a whole run"),
    "files": (
        _files,
        "list or download the files that a run has written in its copy of the project",
    ),
    "debug": (_debug, "run a Python step on this machine with its stored inputs"),
    "secret": (_secret, "import a .env file as secrets for Python workflows"),
}


def _parser() -> ArgumentParser:
    parser = ArgumentParser(
        "python -m tutti", description="Runs and inspects Python workflows on a Tutti server."
    )
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    for name, (add_arguments, summary) in _COMMANDS.items():
        command = commands.add_parser(name, help=summary, description=summary, allow_abbrev=False)
        if name == "secret":
            command = command.add_subparsers(dest="action", required=True).add_parser(
                "import", description=summary, allow_abbrev=False
            )
        add_arguments(command)
        command.add_argument(
            "-s",
            "--server",
            metavar="URL",
            help="server; default: TUTTI_SERVER or that of the context",
        )
        command.add_argument(
            "--context", metavar="NAME", help="context saved by login; default: the current one"
        )
        if name != "login":
            command.add_argument(
                "--env",
                metavar="NAME",
                help="environment, as NAME or PROJECT@NAME; default: TUTTI_ENV or production",
            )
            command.add_argument(
                "-u",
                "--user",
                metavar="NAME",
                help="user name; default: TUTTI_USER or that of your account",
            )
        if name not in ("logs", "debug"):
            command.add_argument(
                "-o",
                "--output",
                choices=("text", "json"),
                help="default: text on a terminal, otherwise json",
            )
    command = commands.add_parser(
        "export", description="Used by `tutti run`, `push`, `validate` and `convert`."
    )
    command.add_argument("source", metavar="FILE[:NAME]")
    command.add_argument("--out", required=True, metavar="DIR")
    command.add_argument(
        "--request",
        metavar="JSON",
        help="the source is a project, and this file lists its `files` and `definitions`",
    )
    return parser


def main(arguments: list[str]) -> int:
    options = _parser().parse_args(arguments)
    # On Windows, a pipe has a legacy encoding.
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout.errors == "strict":
        sys.stdout.reconfigure(errors="backslashreplace")
    if getattr(options, "env", None):  # A workflow file may read it.
        os.environ["TUTTI_ENV"] = options.env
    try:
        return int(importlib.import_module(f"tutti._cli.{options.command}").main(options))
    except KeyboardInterrupt:
        return INTERRUPTED
    except (TuttiError, OSError, ValueError) as error:
        print(f"tutti: {error}", file=sys.stderr)
        return exit_code_of(error)
