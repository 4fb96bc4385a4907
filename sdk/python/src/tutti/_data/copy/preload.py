"""A warm parent imports this module, and so does the work that each `Copy` step would repeat."""

import pyarrow as pa

from tutti._data import scanner

# The first array imports pandas if that is installed, which takes far longer than a small copy. The first cast builds the table of all casts.
pa.array([0]).cast(pa.string())
for _dialect in (scanner.POSTGRESQL, scanner.DUCKDB, scanner.SQLITE):
    scanner.pattern_of(_dialect)
