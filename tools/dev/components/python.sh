# shellcheck shell=bash
# The libraries, type checkers and uv for the tests of sdk/python, in build/python.
make_environment python
