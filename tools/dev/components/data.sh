# shellcheck shell=bash
# The drivers for the tests of data steps, in build/data.
make_environment data
