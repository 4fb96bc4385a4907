"""Services that use the client library, and nodes with a port for them."""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import queue
import shutil
import subprocess
import threading

from harness import BIN, PATIENCE, ROOT, Node, free_address

ERRORS = [
    None,
    "bad_request",
    "unauthorized",
    "forbidden",
    "not_found",
    "conflict",
    "overloaded",
    "unavailable",
    "internal",
    "expired",
]
JOB_STATUSES = ["succeeded", "user_failed", "platform_failed", "fatally_failed", "released"]


def with_port(folder, *options, make_node=Node):
    """Starts a node whose `port` takes services."""
    if "--service-listen" not in options:
        options += ("--service-listen", free_address())
    node = make_node(folder, *options)
    node.port = options[options.index("--service-listen") + 1]
    return node


def admit(node, name, *flags, grants=(("admin", "cluster"),)):
    for role, scope in grants:
        node.ok("POST", "/grants", {"subject": f"user:{name}", "role": role, "scope": scope})
    return node.tutti("client", "token", "--for", name, *flags).stdout.strip()


def build_example(folder, target="example-service"):
    """Builds a copy of the example against an installed library that was moved afterwards."""

    def cmake(*words):
        subprocess.run(["cmake", *words], check=True)

    cmake(
        "--install",
        os.environ.get("TUTTI_BUILD", BIN.parent),
        "--component",
        "library",
        "--prefix",
        folder / "a",
    )
    prefix = (folder / "a").rename(folder / "prefix")
    source = shutil.copytree(ROOT / "examples/service", folder / "source")
    # ThreadSanitizer needs the library's compiler, and its own CAF.
    tsan = (
        ["--toolchain", ROOT / "cmake/PreferClang.cmake", f"-DCAF_ROOT={ROOT}/build/caf-tsan"]
        if BIN.parent.name == "tsan"
        else []
    )
    cmake(
        "-G", "Ninja", "-S", source, "-B", folder / "build", f"-DCMAKE_PREFIX_PATH={prefix}", *tsan
    )
    cmake("--build", folder / "build", "--target", target)
    return folder / "build" / target


def run_example(node, program, port):
    token = admit(
        node, "billing", grants=[("edit", "namespace:billing"), ("run", "step-type:enrich")]
    )
    done = subprocess.run(
        [program, node.folder / "billing.pem", port],
        capture_output=True,
        text=True,
        check=False,
        timeout=PATIENCE,
        cwd=node.folder,
        env=os.environ | {"TUTTI_CLIENT_TOKEN": token},
    )
    assert (done.returncode, done.stdout) == (0, "billing.invoice/1 SUCCEEDED\n"), done.stderr


class Refused(Exception):
    def __init__(self, message, reason=""):
        super().__init__(message)
        self.reason = reason


class Service:
    """A process of `service/main.cpp`. Its events wait for `next`, unless `handlers` has a function for them."""

    def __init__(
        self,
        ports,
        file,
        token="",
        patience_ms=PATIENCE * 1000,
        requests_max=1024,
        edition=2,
        **handlers,
    ):
        self.process = subprocess.Popen(
            [BIN / "tutti-test-service"], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        self.handlers = handlers
        self.events = {name: queue.Queue() for name in ("changes", "ended", "job", "stop", "log")}
        self.answers = collections.defaultdict(concurrent.futures.Future)
        self.ids = itertools.count()
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()
        try:
            self.ask(
                "connect",
                nodes=ports,
                file=str(file),
                token=token,
                patience_ms=patience_ms,
                requests_max=requests_max,
                edition=edition,
            )
        except BaseException:
            self.kill()
            raise

    def read(self):
        for line in self.process.stdout:
            if not line.endswith(b"\n"):
                break
            said = json.loads(line)
            if said.get("event") in self.handlers:
                self.handlers[said["event"]](self, said)
            elif "event" in said:
                self.events[said["event"]].put(said)
            elif "error" in (answer := said["answer"]):
                self.answers.pop(said["id"]).set_exception(
                    Refused(f"{ERRORS[answer['error']]}: {answer['message']}", answer["reason"])
                )
            else:
                self.answers.pop(said["id"]).set_result(answer)
        for waiting in list(self.answers.values()):
            waiting.set_exception(Refused("the process has ended"))

    def write(self, line):
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(json.dumps(line).encode() + b"\n")
            self.process.stdin.flush()

    def send(self, op, /, **members):
        number = next(self.ids)
        answer = self.answers[number]
        self.write({"op": op, "id": number, **members})
        return answer

    def ask(self, op, /, **members):
        return self.send(op, **members).result(PATIENCE)

    def next(self, event):
        return self.events[event].get(timeout=PATIENCE)

    def finish(self, job, status="succeeded", **members):
        self.write(
            {
                "op": "finish",
                "job": job["job"],
                "fence": job["fence"],
                "status": JOB_STATUSES.index(status),
                **members,
            }
        )

    def close(self):
        self.process.stdin.close()
        assert self.process.wait(PATIENCE) == 0

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.reader.join()
        self.process.stdout.close()
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()
