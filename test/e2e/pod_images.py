"""Container images that are made of this machine's files, in a storage of their own. No registry is used."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import tarfile
import tempfile
from collections.abc import Iterable, Iterator, Mapping

import pytest
from harness import BIN
from isolation_harness import need_namespaces
from skips import not_applicable

TUTTI_IMAGE = "localhost/tutti"
SHELL_IMAGE = "localhost/shell"
SHELL_PROGRAMS = [f"/bin/{name}" for name in ("sh", "cat", "cp", "dirname", "env", "id", "ls", "mkdir", "seq", "sleep", "timeout", "wc")]
CA_FILE = "/etc/ssl/certs/ca-certificates.crt"
_MANYLINUX = ("libstdc++.so.6", "libgcc_s.so.1", "libdl.so.2", "libpthread.so.0", "librt.so.1", "libutil.so.1")
_LEFT_OUT = re.compile(r"/(test|idlelib|config-3[^/]*)$")


def libraries_of(programs: Iterable[str | pathlib.Path]) -> set[str]:
    listed = subprocess.run(["ldd", *map(str, programs)], capture_output=True, text=True, check=False).stdout
    return set(re.findall(r"(/\S+) \(0x", listed))


def python_libraries(python: str | pathlib.Path) -> set[str]:
    """What an interpreter, its standard library and manylinux wheels need of the system."""
    directory = subprocess.check_output([python, "-c", "import sysconfig; print(sysconfig.get_path('stdlib'))"], text=True).strip()
    needed = libraries_of([python, *pathlib.Path(directory, "lib-dynload").glob("*.so")])
    system = pathlib.Path(next(path for path in needed if path.endswith("/libc.so.6"))).parent
    return needed | {str(system / name) for name in _MANYLINUX}


class Images:
    def __init__(self, folder: pathlib.Path) -> None:
        # Overlays cannot be stacked, and `vfs` copies the image for each container.
        on_overlay = subprocess.check_output(["stat", "-f", "-c", "%T", folder], text=True).strip() == "overlayfs"
        self.command = ["podman", f"--root={folder}/store", f"--runroot={folder}/run", f"--tmpdir={folder}/tmp", "--runtime=runc",
                        f"--storage-driver={'vfs' if on_overlay else 'overlay'}", "--events-backend=none"]
        self.folder = folder

    def podman(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.command, *arguments], capture_output=True, text=True, check=False)

    def make(self, name: str, files: Iterable[str] | Mapping[str, pathlib.Path], *instructions: str) -> None:
        """`files` are paths of files and directories, or maps the paths in the image to their sources."""
        archive = self.folder / "image.tar"
        with tarfile.open(archive, "w", dereference=True) as image:
            scratch = tarfile.TarInfo("tmp")
            scratch.type, scratch.mode = tarfile.DIRTYPE, 0o1777
            image.addfile(scratch)
            for path in sorted(files):
                source = files[path] if isinstance(files, Mapping) else path
                image.add(source, path, filter=lambda entry: None if _LEFT_OUT.search(entry.name) else entry)
        imported = self.podman("import", "--quiet", *(f"--change={line}" for line in instructions), str(archive), name)
        assert imported.returncode == 0, imported.stderr
        archive.unlink()

    def make_with_shell(self, name: str, files: Iterable[str], *instructions: str) -> None:
        self.make(name, {*SHELL_PROGRAMS, *libraries_of(SHELL_PROGRAMS), *files}, *instructions)

    def make_with_python(self, name: str, python: pathlib.Path, files: Iterable[str] = (), search_path: str = "/usr/bin:/bin") -> None:
        """Has the interpreter, and the packages of its virtual environment, if it is in one."""
        probe = "import sys, sysconfig; print(sys.prefix, sys.base_prefix, sys._base_executable, sysconfig.get_path('stdlib'), sep='\\n')"
        prefix, base, program, library = subprocess.check_output([python, "-c", probe], text=True).splitlines()
        standard = [str(path) for path in pathlib.Path(library).iterdir() if path.name not in ("site-packages", "sitecustomize.py")]
        own = [str(path) for path in pathlib.Path(prefix).iterdir() if path.name != "lib64"] if prefix != base else [str(python)]
        self.make_with_shell(name, [program, *standard, *own, *python_libraries(python), CA_FILE, *files],
                             f"ENV=PATH={python.parent}:{search_path}", f"ENV=SSL_CERT_FILE={CA_FILE}")

    def make_tutti(self, names: Iterable[str]) -> None:
        programs = {f"/usr/bin/{name}": BIN / name for name in names}
        self.make(TUTTI_IMAGE, programs | {path: pathlib.Path(path) for path in libraries_of(programs.values())}, "USER=10001:10001")


@contextlib.contextmanager
def local_images(programs: Iterable[str]) -> Iterator[Images]:
    """Has an image with these programs of Tutti, and one with only a shell."""
    need_namespaces()
    cache = BIN.parent / "CMakeCache.txt"
    if cache.exists() and "TUTTI_SANITIZE:STRING=\n" not in cache.read_text():
        not_applicable("pods need a static tutti-step, which the sanitizers do not allow")
    if not all(map(shutil.which, ("podman", "runc"))):
        pytest.skip("podman or runc is not installed; run tools/dev/setup --tests")
    # Podman wants a short path.
    with tempfile.TemporaryDirectory() as name:
        os.chmod(name, 0o755)
        images = Images(pathlib.Path(name))
        try:
            images.make_tutti(programs)
            images.make_with_shell(SHELL_IMAGE, [], "ENV=FROM_IMAGE=yes", "ENV=TUTTI_HTTP=not-for-the-executor")
            yield images
        finally:
            images.podman("rm", "--all", "--force", "--time=0")
            subprocess.run(["umount", f"{name}/store/overlay"], capture_output=True, check=False)
