"""`python -m tutti debug`."""

from __future__ import annotations

import os
from argparse import Namespace

from tutti._cli.invocation import read_address
from tutti._debug.__main__ import debug
from tutti._http.settings import LOGIN_VARIABLES, load_settings


def main(options: Namespace) -> int:
    options.workflow, options.instance, options.step = read_address(options)
    settings = load_settings(
        options.server, context=options.context, user=options.user, env=options.env
    )
    # A client that the step creates must reach the same server.
    os.environ.update(
        {variable: getattr(settings, key) for key, variable in LOGIN_VARIABLES.items()},
        TUTTI_SERVER=settings.servers[0],
        TUTTI_USER=settings.user,
    )
    if settings.env:
        os.environ["TUTTI_ENV"] = settings.env
    return debug(options, settings)
