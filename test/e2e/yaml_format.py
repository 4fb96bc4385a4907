"""Puts the YAML workflows of a test into the strict format, which the manual teaches. test/README.md has the rules."""

import contextlib
import re
from collections.abc import Iterator

# Outside pytest, as in benchmarks, definitions stay as they are.
_is_strict = False


@contextlib.contextmanager
def default_format(*, is_strict: bool) -> Iterator[None]:
    global _is_strict  # noqa: PLW0603
    previous, _is_strict = _is_strict, is_strict
    try:
        yield
    finally:
        _is_strict = previous


def maestro_format():
    """Leaves YAML without the key `tutti` in Maestro's format. Also a decorator."""
    return default_format(is_strict=False)


def in_default_format(text: str) -> str:
    """Keeps the line numbers. Documents other than workflows stay as they are."""
    first = re.search(r"^( *)(?!---)[^\s#]", text, re.MULTILINE)
    if not _is_strict or first is None:
        return text
    if first[0].endswith("{"):
        is_workflow = re.match(r"""\s*["']?workflow["']?\s*:""", text[first.end() :])
        if not is_workflow or re.search(r"""[{,]\s*["']?tutti["']?\s*:""", text):
            return text
        return f'{text[: first.end()]}"tutti": 2, {text[first.end() :]}'
    root_keys = re.findall(rf"^{first[1]}(\w+) *:", text, re.MULTILINE)
    if "workflow" not in root_keys or "tutti" in root_keys:
        return text
    return text.rstrip(" ").removesuffix("\n") + f"\n{first[1]}tutti: 2\n"


def is_maestro_format() -> bool:
    """For a helper that writes a definition without the key `tutti`."""
    return not _is_strict


def with_params(params: dict[str, object]) -> dict[str, object]:
    """The keys that give a job these parameters in the default format."""
    return {"params": params} if _is_strict else params
