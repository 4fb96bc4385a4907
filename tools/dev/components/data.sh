# shellcheck shell=bash
# The drivers for the tests of data steps, in build/data.
# The list is complete. chdb-core would add pandas, which Arrow then imports in each process.
make_environment data tools/dev/data.txt --no-deps
