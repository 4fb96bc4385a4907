#!/usr/bin/env python3
"""Fails if a file includes a header of a folder it must not know, or if code that gets time and
randomness as arguments asks the process for them, or if a class of the engine has too many methods."""

import functools
import graphlib
import itertools
import pathlib
import re
import sys
from collections.abc import Iterator

# The directories of actors/, lowest first. Each may include only those before it.
ACTOR_LAYERS = ["background", "transport", "shard", "cluster", "executors", "http", "security", "api", "node", "admin"]
# Folder -> folders it may include besides itself. The longest match counts.
MAY_USE = {
    "runtime/base": [],
    "runtime/model": ["runtime/base"],
    "runtime/access": ["runtime/base", "runtime/model"],
    "runtime/cluster": ["runtime/base", "runtime/model"],
    "runtime/zones": [],
    "runtime/cron": ["runtime/base", "runtime/model", "runtime/zones"],
    "runtime/params": ["runtime/base", "runtime/model", "runtime/cron"],
    "runtime/sel": ["runtime/base", "runtime/model", "runtime/params", "runtime/zones"],
    "runtime/dsl": ["runtime/base", "runtime/model", "runtime/cron", "runtime/params"],
    "runtime/engine": ["runtime/access",
                       "runtime/base", "runtime/model", "runtime/params", "runtime/cluster",
                       "runtime/cron"],
    **{f"runtime/{reader}": ["runtime/access", "runtime/base", "runtime/model", "runtime/params", "runtime/cluster",
                             "runtime/cron", "runtime/engine", *lower]
       for reader, lower in [("views", []), ("plans", ["runtime/views"]), ("layout", [])]},
    "runtime/jobs": ["runtime/base", "runtime/model", "runtime/engine"],
    "runtime": ["runtime/base", "runtime/model"],
    "storage": ["runtime/base", "storage/journal"],
    "config": ["runtime/base", "config/options"],
    "config/settings": ["runtime/base", "runtime/model", "config/options"],
    "config/load": ["runtime/base", "config/options", "config/settings"],
    **{f"actors/{layer}": ["runtime", "storage/journal", "storage/raft", "config/options",
                           *(f"actors/{lower}" for lower in ACTOR_LAYERS[:index])]
       for index, layer in enumerate(ACTOR_LAYERS)},
    # The C++ library and the step supervisor link these, so they must not depend on the engine.
    "actors/transport": ["runtime/base", "runtime/model"],
    "actors/executors/process": ["runtime/base", "actors/background"],
    "actors/executors/process/isolation": ["runtime", "config/options"],
    "actors/node": ["runtime", "storage", "config", *(f"actors/{x}" for x in ACTOR_LAYERS[:-1])],
    "actors/admin": ["runtime", "storage", "config", "actors"],
    "sdk/cpp": ["runtime/base", "runtime/model", "actors/transport"],
    "tools/step": ["runtime/base", "actors/executors/process"],
    "tools": ["runtime", "storage", "config", "actors", "sdk/cpp", "tools"],
    "test": ["runtime", "storage", "config", "actors", "sdk/cpp", "tools", "test"],
}
# Third-party headers that are welcome in a few folders only.
HOME = {
    "boost/asio": ["actors/http", "actors/transport", "tools/bench/load", "test"],
    "boost/beast": ["actors/http", "actors/transport/http_client", "tools/bench/load", "test"],
    "boost/json": ["runtime/model", "runtime/params", "runtime/dsl", "runtime/engine", "runtime/views", "runtime/plans",
                   "runtime/layout", "actors", "sdk/cpp", "tools", "test"],
    "boost": ["actors", "sdk/cpp", "tools", "test", "runtime"],
    "caf": ["actors", "sdk/cpp", "tools", "test"],
    "cjose": ["actors/security/authentication"],
    "curl": ["actors/executors/blobs", "actors/executors/http", "actors/executors/kubernetes"],
    "cxxopts": ["config/load", "tools"],
    "date": ["runtime/zones"],
    "doctest": ["test"],
    "openssl": ["actors/executors/blobs", "actors/security", "actors/transport", "runtime/engine/rules/job", "tools/bench/load", "test"],
    "prometheus": ["actors/node/metrics"],
    "rocksdb": ["storage/rocks", "test"],
    "spdlog": ["actors/node"],
    "sqlite3": ["actors/admin/sql"],
    "histedit": ["tools/ctl/shell"],
    "toml": ["config/load"],
    "yaml": ["runtime/dsl"],
    "zip": ["actors/executors/files", "tools/ctl/actions"],
}
# What `runtime/` gets as arguments or does without, and so never asks the process for.
AMBIENT = re.compile(
    r"\b(?:system_clock|steady_clock|high_resolution_clock|utc_clock|file_clock|random_device"
    r"|this_thread|jthread|std::thread|std::async|getenv|secure_getenv|setenv|environ"
    r"|gettimeofday|clock_gettime|timespec_get|localtime(?:_r)?(?=\s*\()|mktime(?=\s*\()"
    r"|getrandom|getentropy|arc4random\w*|rand_r|drand48"
    r"|std::(?:time|clock|rand|srand)(?=\s*\()|s?rand(?=\s*\(\s*\))|time(?=\s*\(\s*(?:nullptr|NULL|0|&)))\b"
    r"|(?<![\w.>:])::(?:time|clock|rand|getpid)(?=\s*\()")
COMMENT_OR_TEXT = re.compile(r'R"sh\(.*?\)sh"|//[^\n]*|/\*.*?\*/|"(?:[^"\\\n]|\\.)*"|\'(?:[^\'\\\n]|\\.)\'', re.S)
# The directories of runtime/engine, lowest first. Each may include only those before it.
ENGINE_LAYERS = ["messages", "rows", "machine", "definition", "state", "rules", "bookkeeping", "entities"]
# Each subdirectory of these layers is a module. Modules of one layer may include each other, but not in a cycle.
LAYERS_WITH_MODULES = ["rules", "bookkeeping", "entities"]
STEP_PROCESSOR = "runtime/engine/entities/step/processor.hpp"
STEP_EXECUTORS = "runtime/engine/entities/step/executors"
ENGINE_AND_READERS = ["runtime/engine", "runtime/views", "runtime/plans", "runtime/layout"]
METHODS_MAX = 110
CLASS = re.compile(r"^class (\w+)[^;{]*{$(.*?)^};", re.M | re.S)
MODULE = re.compile(rf"runtime/engine/((?:{'|'.join(LAYERS_WITH_MODULES)})/\w+|\w+)/")
OURS = re.compile(r'^#include "((?:\w+/)+\w+\.hpp)"', re.M)
THEIRS = re.compile(r"^#\s*include <([\w+/-]+)[./]", re.M)

def below(path, folders):
    return any(path.startswith(folder + "/") for folder in folders)

def problems(path):
    name, text = path.as_posix(), path.read_text()
    rule = max((r for r in MAY_USE if below(name, [r])), key=len)
    home = "/".join(path.parts[:2])
    for header in OURS.findall(text):
        if not below(header, MAY_USE[rule] + [home]):
            yield f"{name}: must not include {header}"
    for header in THEIRS.findall(text):
        library = max((x for x in HOME if f"{header}/".startswith(f"{x}/")), key=len, default=None)
        if library and not below(name, HOME[library]):
            yield f"{name}: <{library}> belongs to {', '.join(HOME[library])}"

def ambient(path):
    name = path.as_posix()
    if not below(name, ["runtime"]):
        return
    code = COMMENT_OR_TEXT.sub(lambda x: "\n" * x[0].count("\n"), path.read_text())
    for number, line in enumerate(code.split("\n"), 1):
        for word in AMBIENT.findall(line):
            yield f"{name}:{number}: {word} is an argument in runtime/, never asked for"

def module_of(name: str) -> str | None:
    """`state` or `entities/step`. None outside the engine."""
    match = MODULE.match(name)
    return match[1] if match else None

def layer_of(module: str) -> str:
    return module.partition("/")[0]

@functools.cache
def includes(name: str) -> list[str]:
    path = pathlib.Path(name)
    return OURS.findall(path.read_text()) if path.exists() else []

def reachable(name: str) -> dict[str, str]:
    """Maps each header that a file gets, directly or not, to a file that includes it."""
    found: dict[str, str] = {}
    pending = [name]
    while pending:
        current = pending.pop()
        for header in includes(current):
            if header not in found:
                found[header] = current
                pending.append(header)
    return found

def broken_engine_rule(name: str, header: str) -> str | None:
    own, other = module_of(name), module_of(header)
    if other in (None, own):
        return None
    if own and layer_of(other) not in ENGINE_LAYERS[:ENGINE_LAYERS.index(layer_of(own)) + 1]:
        return f"{layer_of(other)} is not below {layer_of(own)}; move the shared code down, or send a message"
    if below(name, ["runtime/views"]) and header.endswith(("/entity.hpp", "/processor.hpp")):
        return "views read states, never what decides"
    if other != "machine" and header.endswith("/processor.hpp"):
        return "a processor is private to its entity"
    return None

def engine_problems(name: str) -> Iterator[str]:
    module = module_of(name)
    if module and layer_of(module) not in ENGINE_LAYERS:
        yield f"{name}: move {module} into one of the layers {', '.join(ENGINE_LAYERS)}"
    elif below(name, ["runtime"]):
        for header, by in reachable(name).items():
            if rule := broken_engine_rule(name, header):
                way = "" if by == name else f" (through {by})"
                yield f"{name}: must not include {header}{way}: {rule}"

def module_cycles(names: list[str]) -> Iterator[str]:
    """Reports the first cycle, with an include for each of its edges."""
    uses: dict[str, dict[str, str]] = {}
    for name in sorted(names):
        for header in includes(name):
            own, other = module_of(name), module_of(header)
            if own and other and own != other and layer_of(own) == layer_of(other):
                uses.setdefault(own, {}).setdefault(other, f"{name} includes {header}")
    try:
        graphlib.TopologicalSorter(uses).prepare()
    except graphlib.CycleError as error:
        edges = "; ".join(uses[user][used] for used, user in itertools.pairwise(error.args[1]))
        yield f"modules must not include each other in a cycle; move the shared code down, or send a message: {edges}"

def executor_problems(name: str) -> Iterator[str]:
    if name.startswith(STEP_EXECUTORS) and STEP_PROCESSOR in reachable(name):
        yield f"{name}: must not include {STEP_PROCESSOR}: an executor uses step_attempt"

def method_count(class_body: str) -> int:
    """Counts the functions that a class declares, including constructors and each overload."""
    code, replaced = class_body, 1
    while replaced:  # Inline bodies end a declaration, as a semicolon does.
        code, replaced = re.subn(r"{[^{}]*}", ";", code)
    return sum("(" in declaration for declaration in code.split(";"))

def oversized_classes(path: pathlib.Path) -> Iterator[str]:
    for name, body in CLASS.findall(COMMENT_OR_TEXT.sub("", path.read_text())):
        if (count := method_count(body)) > METHODS_MAX:
            yield f"{path}: {name} has {count} methods, more than {METHODS_MAX}; extract a component with its own state"

def main():
    tops = sorted({rule.split("/")[0] for rule in MAY_USE} - {"sdk"}) + ["sdk/cpp"]
    files = [p for top in tops for p in pathlib.Path(top).rglob("*.?pp")]
    found = [line for path in files for line in [*problems(path), *ambient(path)]]
    found += [line for path in files for line in engine_problems(path.as_posix())]
    found += module_cycles([path.as_posix() for path in files])
    found += [line for path in files for line in executor_problems(path.as_posix())]
    found += [line for path in files if below(path.as_posix(), ENGINE_AND_READERS) for line in oversized_classes(path)]
    print("\n".join(found) or f"{len(files)} files keep to their layers")
    return 1 if found else 0

if __name__ == "__main__":
    sys.exit(main())
