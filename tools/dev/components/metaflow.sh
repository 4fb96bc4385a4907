# shellcheck shell=bash
# Metaflow and its compliance kit, in build/metaflow.
make_environment metaflow
