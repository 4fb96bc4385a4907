"""Workflows with typed arguments, files, and values that need a summary."""

import dataclasses
import datetime as dt
import enum
from pathlib import Path
from typing import Any, Literal, NamedTuple, TypedDict

import tutti

Country = Literal["de", "fr"]


class Size(enum.Enum):
    SMALL = 1
    LARGE = "large"


class Lenient(enum.Enum):
    A = "a"

    @classmethod
    def _missing_(cls, value):
        return cls.A


@dataclasses.dataclass
class Config:
    a: int
    b: Country = "de"


@dataclasses.dataclass
class Normalized:
    a: Country

    def __post_init__(self):
        self.a = "de"


class Pair(NamedTuple):
    a: float
    b: dt.date | None = None


class Options(TypedDict, total=False):
    a: bool
    b: list[int]


@tutti.step
def echo(value: Any) -> str:
    return repr(value)


@tutti.workflow
def typed(
    country: Country,
    limit: int = None,  # noqa: RUF013
    rate: float = 1,
    mode: Literal["a", "b"] = "",
) -> str:
    return echo((country, limit, rate, mode))


@tutti.workflow(validate_parameters=False)
def unchecked(country: Country) -> str:
    return echo(country)


@tutti.step
def read(path: Path) -> str:
    return f"{path.name}: {path.read_text()}"


@tutti.workflow
def file_child(data: Path) -> str:
    return read(data)


@tutti.workflow
def file_parent(data: Path, other: Path | None = None) -> list[str]:
    return [read(data), file_child(data)]


@tutti.workflow
def file_script(data: Path) -> None:
    tutti.shell("grep -x a,b in.csv", retries=0)(input_files={"in.csv": data})


@tutti.workflow
def computed_argument(country: str) -> None:
    tutti.shell('echo "$code"')(code=country.upper())


@tutti.workflow
def file_count(data: Path, other: Path | None = None) -> None:
    tutti.shell("cat *.csv | wc -c", retries=0)(input_files={"in.csv": data, "other.csv": other})


@tutti.workflow
def file_as_string(data: Path) -> None:
    tutti.shell('cat "$source" | wc -c', retries=0)(source=str(data))


@tutti.step(cache="1d", cache_version="1")
def many_numbers() -> list[int]:
    return list(range(5000))


@tutti.workflow
def cached_numbers() -> None:
    many_numbers()


@tutti.step
def tables() -> tuple[Any, int]:
    import pyarrow as pa

    return pa.table({"id": range(100), "name": ["x", None] * 50}), 7


@tutti.step
def count(table: Any, offset: int) -> int:
    return table.num_rows + offset


@tutti.step(retries=0)
def fail(sizes: list[int], label: str, country: str) -> None:
    sizes.clear()
    raise ValueError(label)


@tutti.workflow
def summarized(country: str = "de") -> None:
    table, number = tables()
    fail([count(table, offset) for offset in tutti.each([1, 2])], f"{country}-{number}", country)


@tutti.workflow(dynamic=True)
def dynamic_file(data: Path, country: Country = "de") -> str:
    try:
        fail(list(range(500)), "expected", country)
    except ValueError:
        return read(data)
    return ""
