"""Builds the image with Buildah, and runs it with the settings of the Compose file and of the Helm chart.

No container engine is involved: each container is a chroot in its own network namespace, with a hosts file for DNS.
"""

import contextlib
import itertools
import json
import os
import shutil
import subprocess

import pytest
import skips
from deployment_harness import compose_services, manifests, pod_environment
from harness import PATIENCE, ROOT, eventually

USER = 10001
WORKFLOW = "tutti: 2\nworkflow: {id: hello, owner: ana, jobs: [{job: {id: a, type: shell, script: 'python3 -c \"print(6 * 7)\"'}}]}"


def run(*command, **keywords):
    done = subprocess.run(
        list(map(str, command)), capture_output=True, text=True, check=False, **keywords
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.strip()


@pytest.fixture(scope="module")
def image(packages, tmp_path_factory):
    """The root directory and the environment of the image. Its base is bootstrapped from Debian's mirror."""
    if os.geteuid() != 0:
        skips.unsupported("building the image needs root")
    run(ROOT / "tools/dev/setup", "--images")
    folder = tmp_path_factory.mktemp("image")
    buildah = (
        "buildah",
        "--root",
        folder / "store",
        "--runroot",
        folder / "run",
        "--storage-driver",
        "vfs",
    )
    run("mmdebstrap", "--variant=apt", "bookworm", folder / "base.tar")
    base = run(*buildah, "from", "scratch")
    run(*buildah, "add", base, folder / "base.tar", "/")
    run(*buildah, "commit", "--rm", base, "base")
    run(
        *buildah,
        "build",
        "--isolation",
        "chroot",
        "--format",
        "docker",
        "--pull-never",
        "--build-arg",
        "BASE=localhost/base",
        "--tag",
        "tutti",
        "--file",
        ROOT / "packaging/container/Dockerfile",
        packages,
    )
    config = json.loads(run(*buildah, "inspect", "--type", "image", "tutti"))["Docker"]["config"]
    assert (config["User"], config["Entrypoint"]) == (f"{USER}:{USER}", ["tini", "--", "tuttid"])
    root = run(*buildah, "mount", run(*buildah, "from", "--pull-never", "tutti"))
    yield root, dict(variable.split("=", 1) for variable in config["Env"])
    shutil.rmtree(folder)


class Engine:
    """Runs containers on a bridge that exists only in a network namespace of its own."""

    def __init__(self, image, folder, stack):
        self.root, self.image_environment = image
        self.folder, self.stack = folder, stack
        self.numbers = itertools.count(2)
        self.containers = {}
        self.hosts = folder / "hosts"
        self.hosts.write_text("127.0.0.1 localhost\n")
        self.host = self.new_namespace()
        self.ip(self.host, "link add bridge0 up type bridge")

    def spawn(self, command, **keywords):
        process = subprocess.Popen(list(map(str, command)), **keywords)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process

    def new_namespace(self):
        holder = self.spawn(["unshare", "--net", "sleep", "infinity"])
        eventually(
            lambda: os.readlink(f"/proc/{holder.pid}/ns/net") != os.readlink("/proc/self/ns/net")
        )
        return holder.pid

    @staticmethod
    def ip(namespace, *commands):
        for command in commands:
            run("nsenter", "--target", namespace, "--net", "ip", *command.split())

    def volume(self, name):
        path = self.folder / name
        path.mkdir(exist_ok=True)
        os.chown(path, USER, USER)
        return path

    def command(self, name, *command):
        namespace, environment, tokens, _ = self.containers[name]
        mounts = {
            self.volume(name): "var/lib/tutti",
            tokens: "run/tutti",
            self.hosts: "etc/hosts",
            "/dev": "dev",
        }
        script = "".join(
            f"mount --rbind {source} {self.root}/{target} && " for source, target in mounts.items()
        )
        script += f'mount -t proc proc {self.root}/proc && exec chroot --userspec={USER}:{USER} {self.root} "$@"'
        variables = {"PATH": "/usr/bin"} | self.image_environment | environment
        return [
            "nsenter",
            "--target",
            namespace,
            "--net",
            "unshare",
            "--mount",
            "--pid",
            "--kill-child",
            "sh",
            "-c",
            script,
            "sh",
            "env",
            "-i",
            *(f"{key}={value}" for key, value in variables.items()),
            *command,
        ]

    def start(self, name, environment, tokens, aliases):
        """Starts a container at a new address. A container of the same name is killed, and its volume is kept."""
        self.kill(name)
        number, namespace = next(self.numbers), self.new_namespace()
        self.ip(
            self.host,
            f"link add v{number} up master bridge0 type veth peer name eth0 netns {namespace}",
        )
        self.ip(
            namespace,
            "link set lo up",
            f"addr add 10.78.0.{number}/24 dev eth0",
            "link set eth0 up",
        )
        with self.hosts.open("a") as hosts:
            hosts.write(f"10.78.0.{number} {name} {' '.join(aliases)}\n")
        self.containers[name] = [namespace, environment, self.volume(tokens), None]
        with (self.folder / f"{name}.log").open("a") as log:
            # The PID namespace has a parent that outlives the change of user, so that killing it ends the container.
            command = [
                "unshare",
                "--pid",
                "--kill-child",
                "sh",
                "-c",
                '"$@"; exit',
                "sh",
                *self.command(name, "tini", "--", "tuttid"),
            ]
            self.containers[name][3] = self.spawn(command, stdout=log, stderr=log)

    def kill(self, name):
        if name in self.containers:
            process = self.containers.pop(name)[3]
            process.kill()
            process.wait()
            lines = self.hosts.read_text().splitlines(keepends=True)
            self.hosts.write_text("".join(line for line in lines if name not in line.split()))

    def exec(self, name, script):
        """The output, or None if the script fails."""
        done = subprocess.run(
            list(map(str, self.command(name, "sh", "-c", script))),
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
        )
        print(done.stderr)
        return done.stdout if done.returncode == 0 else None

    def initialize(self, name, token_file):
        assert self.exec(name, "tuttid --init-cluster")
        token_file.write_text(
            eventually(lambda: self.exec(name, "tutti node token --uses 2 -o text"))
        )

    def check_cluster(self, name):
        eventually(
            lambda: (
                "64 of 64 shards fully replicated (3"
                in (self.exec(name, "tutti cluster status -o text") or "")
            ),
            PATIENCE,
        )
        (self.volume(name) / "hello.yaml").write_text(WORKFLOW)
        eventually(lambda: self.exec(name, "tutti run /var/lib/tutti/hello.yaml"), PATIENCE)
        eventually(lambda: "42" in (self.exec(name, "tutti logs hello latest a") or ""))


@pytest.fixture
def engine(image, tmp_path):
    with contextlib.ExitStack() as stack:
        yield Engine(image, tmp_path, stack)


def test_the_image_has_the_web_ui_and_git_and_runs_data_and_locked_steps(image):
    """On this machine's network and with its certificate authorities, because the node downloads drivers."""
    root, environment = image
    shutil.copy("/etc/resolv.conf", f"{root}/etc/resolv.conf")
    shutil.copy(
        os.environ.get("SSL_CERT_FILE", "/etc/ssl/certs/ca-certificates.crt"),
        f"{root}/etc/ssl/host.crt",
    )
    shutil.copy(ROOT / "test/e2e/first_steps.py", f"{root}/opt")
    proxies = {name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")}
    variables = {"PATH": "/usr/bin", "SSL_CERT_FILE": "/etc/ssl/host.crt"} | environment | proxies
    script = f'mount --rbind /dev {root}/dev && mount -t proc proc {root}/proc && chroot --userspec={USER}:{USER} {root} "$@"'
    output = run(
        "unshare",
        "--mount",
        "--pid",
        "--kill-child",
        "sh",
        "-c",
        script,
        "sh",
        "env",
        "-i",
        *(f"{key}={value}" for key, value in variables.items()),
        "sh",
        "-c",
        "git --version && python3 /opt/first_steps.py /usr/bin",
    )
    assert output.endswith("steps work")


def test_the_services_of_the_compose_file_form_a_cluster(engine):
    for name, service in compose_services().items():
        engine.start(name, service["environment"], "join", [])
    engine.initialize("node1", engine.volume("join") / "join-token")
    engine.check_cluster("node2")


def test_the_pods_of_the_chart_form_a_cluster_that_survives_new_addresses(engine):
    rendered = manifests()
    pods = {f"tutti-{number}": zone for number, zone in enumerate("abc")}

    def start_members():
        for name in pods:
            engine.kill(name)
        for name, zone in pods.items():
            engine.start(
                name,
                pod_environment(rendered, "StatefulSet", name, zone),
                "join",
                [
                    f"{name}.tutti-members.default.svc",
                    "tutti-members.default.svc",
                    "tutti.default.svc",
                ],
            )

    start_members()
    engine.initialize("tutti-0", engine.volume("join") / "token")
    (engine.volume("executors") / "token").write_text(
        eventually(lambda: engine.exec("tutti-0", "tutti executor token"))
    )
    engine.start("executor", pod_environment(rendered, "Deployment"), "executors", [])
    engine.check_cluster("tutti-1")
    start_members()
    engine.check_cluster("tutti-2")
