# shellcheck shell=bash
# The libraries of OpenLineage, OpenTelemetry and Standard Webhooks for the tests of sinks, and the MCP client, in build/sinks.
make_environment sinks
