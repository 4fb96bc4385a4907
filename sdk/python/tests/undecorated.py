"""Stands in for the package, so that a workflow file runs as ordinary Python. It shares no code with the package."""

import concurrent.futures
import sys
import types
from concurrent.futures import as_completed, wait  # noqa: F401
from time import sleep  # noqa: F401
from unittest import mock

futures = []


class Future(concurrent.futures.Future):
    is_read = False

    def exception(self):
        self.is_read = True
        return super().exception()

    def result(self):
        self.is_read = True
        return super().result()

    def __await__(self):
        yield
        return self.result()


def step(function=None, **_):
    if function is None:
        return step

    def submit(*args):
        futures.append(future := Future())
        try:
            future.set_result(function(*args))
        except Exception as error:
            future.set_exception(error)
        return future

    function.submit = submit
    return function


def workflow(function=None, **_):
    def run(function, args, arguments):
        futures.clear()
        result = function(*args, **arguments)
        for future in (future for future in futures if not future.is_read):
            future.result()
        return result

    def decorate(function):
        return lambda *args, **arguments: run(function, args, arguments)

    return decorate(function) if function else decorate


each = iter


def repeat(body, state, until):
    while not until(state):
        state = body(state)
    return state


def load(source):
    module = types.ModuleType(__name__)
    with mock.patch.dict(sys.modules, tutti=sys.modules[__name__]):
        exec(source, vars(module))
    return module
