#!/usr/bin/env python3
"""Prints test/fixtures/releases/commands.jsonl. Usage: released_commands.py RELEASED_TUTTI COMMIT...

It collects the command lines in the manual of each commit, and one with all options of each command. A line that needs only a server is run
against one that always responds with 404, and gets its exit code and first request. The other lines are only parsed.
"""

import http.server
import json
import re
import shlex
import subprocess
import sys
import tempfile
import threading
import urllib.parse
from collections.abc import Iterator

NEEDS_ONLY_A_SERVER = re.compile(
    r"(approv|attention|audit|backfill|break|bulk|cache|client|cluster|connection|deployment|doctor|env|errors|events|executor|failed|get|kill|late"
    r"|lineage|logs|node|partitions|pause|permits|project|ps|reject|restart|resume|retry|role|runs|signal|sink|skip|starts|stop|unblock|usages"
    r"|values|watch|whoami|why|workers|secret (list|delete)|source (?!test)|template (?!push)|token|files|run [\w-]+( |$))"
)
LEAVES_THE_SERVER = re.compile(r"://| (-s|--server|--context|--data|--file)\b")


class Recorder(http.server.BaseHTTPRequestHandler):
    first_request = ""

    def respond(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, _, query = self.path.partition("?")
        pairs = sorted(
            pair
            for pair in urllib.parse.parse_qsl(query, keep_blank_values=True)
            # The test ignores these too, because they do not change the meaning of a command.
            if pair != ("cursor", "") and pair[0] != "any_state"
        )
        Recorder.first_request = Recorder.first_request or " ".join(
            [self.command, path, *map("=".join, pairs)]
        )
        body = b'{"status":"NOT_FOUND","message":"unknown"}'
        self.wfile.write(
            b"HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s"
            % (len(body), body)
        )

    do_GET = do_PUT = do_POST = do_DELETE = respond


def manual_lines(commit: str) -> Iterator[tuple[str, ...]]:
    text = subprocess.check_output(
        [
            "git",
            "grep",
            "-h",
            "",
            commit,
            "--",
            "README.md",
            "docs/*.md",
            ":!docs/develop",
            ":!docs/plan.md",
        ],
        text=True,
    )
    for line in re.findall(
        r"(?:^ *|\$ |\| |`)tutti ([a-z-][^`\n]*)", text.replace("\\\n", ""), re.MULTILINE
    ):
        try:
            yield tuple(shlex.split(re.split(r" (?:[|<>&#]|2>)", line)[0]))
        except ValueError:
            continue
    for usage, page in re.findall(
        r"^Usage: tutti ([^[\n]*)(.*?)```", text, re.MULTILINE | re.DOTALL
    ):
        options = re.findall(r"^  (?:(-\w),|   ) (--[\w-]+)( [A-Z]\S*)?", page, re.MULTILINE)
        yield (
            *usage.split(),
            *(
                word
                for letter, name, value in options
                for form in (letter, name)
                if form
                for word in (form + value).split()
            ),
        )


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    server = http.server.HTTPServer(("127.0.0.1", 0), Recorder)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory() as directory:

        def run(*words: str) -> subprocess.CompletedProcess[str]:
            return subprocess.run(
                [sys.argv[1], *words],
                cwd=directory,
                env={"TUTTI_SERVER": f"127.0.0.1:{server.server_port}"},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                check=False,
            )

        for words in sorted(
            {
                words
                for commit in sys.argv[2:]
                for words in manual_lines(commit)
                if "--" not in words
            }
        ):
            line = " ".join(words)
            if NEEDS_ONLY_A_SERVER.match(line) and not LEAVES_THE_SERVER.search(line):
                Recorder.first_request = ""
                code = run(*words).returncode
                if Recorder.first_request:
                    print(
                        json.dumps(
                            {"words": words, "exit_code": code, "request": Recorder.first_request}
                        )
                    )
                    continue
            # The output form is checked last, and before the command runs. Prose also names commands without their arguments.
            if parsed := re.match(r"tutti (.*): -o none:", run(*words, "-o", "none").stderr):
                print(json.dumps({"words": words, "command": parsed[1]}))


if __name__ == "__main__":
    main()
