"""`python -m tutti push`."""

from __future__ import annotations

from argparse import Namespace

from tutti._cli.invocation import connect, show
from tutti._cli.sources import export_source
from tutti.client._deployments import push


def main(options: Namespace) -> int:
    with connect(options) as client:
        connection = client._connection
        exported = export_source(
            options.source,
            needs_one=options.expected_version is not None,
            settings=connection.settings,
        )
        versions = connection.run(
            push(
                client._api,
                exported,
                connection.settings.user,
                False,
                expected_version=options.expected_version,
            )
        )
    show(
        options,
        {
            "pushed": [
                {"workflow_id": name, "workflow_version_id": version}
                for name, version in versions.items()
            ]
        },
        "\n".join(f"pushed {name} version {version}" for name, version in versions.items()),
    )
    return 0
