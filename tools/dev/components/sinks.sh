# shellcheck shell=bash
# The libraries of OpenLineage, OpenTelemetry and Standard Webhooks for the tests of sinks, in build/sinks.
make_environment sinks
