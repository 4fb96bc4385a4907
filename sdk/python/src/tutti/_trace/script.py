"""A step imports its module again, so it misses what the script that pushes the workflow has changed in global variables."""

from __future__ import annotations

import ast
import contextlib
import sys
from types import ModuleType

from tutti._trace.accesses import Access, accesses_in
from tutti._trace.frames import is_user_file
from tutti._trace.source import source_of

_GUARDS = ("__name__ == '__main__'", "'__main__' == __name__")


def _is_guard(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.If) and ast.unparse(statement.test) in _GUARDS


def script_changes(module: str) -> list[Access]:
    """The changes in those parts of the script that an import of the module does not run."""
    script = sys.modules["__main__"]
    path = getattr(script, "__file__", None)
    if not path or not is_user_file(path):
        return []
    statements = source_of(path).statements
    if module == "__main__":
        statements = [inner for statement in statements if _is_guard(statement) for inner in vars(statement)["body"]]
    return [access for access in accesses_in(statements, script) if access.kind != "read"]


def _sets_up(statement: ast.stmt, module: ModuleType, name: object) -> bool:
    """Whether an import runs the statement, and it names the variable or calls something that changes it."""
    if _is_guard(statement) or isinstance(statement, (ast.FunctionDef, ast.AsyncFunctionDef)):
        return False
    return any(isinstance(node, ast.Name) and node.id == name for node in ast.walk(statement)) \
        or any(access.kind != "read" and (id(vars(module)), name) in access.slots for access in accesses_in([statement], module))


def differs_from_import(read: Access) -> bool | None:
    """Whether the global has another value than an import gives it. None if the module does more than assign a literal to it."""
    found = [(module, name) for owner, name in read.slots for module in list(sys.modules.values())
             if type(module) is ModuleType and id(vars(module)) == owner and "__file__" in vars(module)]
    if not found:
        return None
    module, name = found[-1]
    match [statement for statement in source_of(str(module.__file__)).statements if _sets_up(statement, module, name)]:
        case [ast.Assign(targets=[ast.Name()], value=ast.expr() as value) | ast.AnnAssign(target=ast.Name(), value=ast.expr() as value)]:
            with contextlib.suppress(ValueError, TypeError, KeyError):
                return bool(ast.literal_eval(value) != vars(module)[str(name)])
    return None
