"""Which server to call and with which credentials, from the same contexts and variables as the CLI.

`load_settings` takes the server from the first of these: an argument, `TUTTI_SERVER`, the current
context, a `tutti dev` for this directory, and the default address. A saved credential is used only
for the server that it was saved for, so that naming another server never sends a token to it.
"""

from __future__ import annotations

import os
import ssl
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from tutti._http.contexts import read_contexts
from tutti.errors import TuttiError

DEFAULT_SERVER = "http://127.0.0.1:8080"
LOGIN_VARIABLES = {
    "token": "TUTTI_TOKEN",
    "ca_file": "TUTTI_CA_FILE",
    "ca_pem": "TUTTI_CA_PEM",
    "cert_file": "TUTTI_CLIENT_CERT",
    "key_file": "TUTTI_CLIENT_KEY",
}


class Settings(NamedTuple):
    servers: tuple[str, ...]
    user: str = ""
    token: str = ""
    ca_file: str = ""
    ca_pem: str = ""
    cert_file: str = ""
    key_file: str = ""
    tls_server_name: str = ""
    trial: str = ""  # The user whose trial this process is a step of.
    env: str = ""  # The environment of a project; empty for production.
    is_local: bool = False  # The server is that of `tutti dev` or `tutti.testing.Node`.
    in_place: str = ""  # The directory in which that server runs steps, if any.

    def __repr__(self) -> str:
        return f"Settings(servers={self.servers!r}, user={self.user!r})"

    def headers(self) -> dict[str, str]:
        headers = {"Accept": "application/json, application/problem+json"}
        if self.user:
            headers["user"] = self.user
        if self.trial:
            headers["Tutti-Trial"] = self.trial
        if self.env:
            headers["Tutti-Environment"] = self.env
        if self.token:
            headers["Authorization"] = f"Bearer {self.token}"
        return headers

    def tls_context(self) -> ssl.SSLContext:
        source = f"the CA file {self.ca_file}"
        try:
            context = ssl.create_default_context(cafile=self.ca_file or None)
            if self.ca_pem:
                source = "the CA certificate in TUTTI_CA_PEM or the context"
                context.load_verify_locations(cadata=self.ca_pem)
            if self.cert_file:
                source = f"the client certificate {self.cert_file} with its key"
                context.load_cert_chain(self.cert_file, self.key_file or None)
        except OSError as error:
            raise TuttiError(f"cannot load {source}: {error}") from None
        return context


def server_url(server: str) -> str:
    server = server.strip().rstrip("/")
    return server if "://" in server else f"http://{server}"


def login_variables(environment: Mapping[str, str]) -> dict[str, str]:
    variables = {
        key: environment.get(variable, "").strip() for key, variable in LOGIN_VARIABLES.items()
    }
    if variables["token"].count(".") == 1:  # The token with which a node joins a cluster.
        del variables["token"]
    return {key: value for key, value in variables.items() if value}


def account_name(environment: Mapping[str, str]) -> str:
    return (
        environment.get("TUTTI_USER")
        or environment.get("USER")
        or environment.get("USERNAME")
        or "anonymous"
    )


def is_production_alias(name: str) -> bool:
    """The server takes such a name for production, unless an environment has it."""
    return name.lower() in ("production", "prod")


def load_settings(
    server: str | Sequence[str] | None = None,
    *,
    context: str | None = None,
    token: str | None = None,
    user: str | None = None,
    env: str | None = None,
    environment: Mapping[str, str] = os.environ,
) -> Settings:
    # `TUTTI_ENV=$UNSET` must not select production.
    if env is None and environment.get("TUTTI_ENV") == "":
        raise TuttiError(
            "TUTTI_ENV is empty; set it to an environment, or unset it to select production"
        )
    selected = environment.get("TUTTI_ENV", "") if env is None else env
    if env is None and not selected.islower() and is_production_alias(selected):
        selected = ""
    if env == "" or selected.removesuffix("*").strip("abcdefghijklmnopqrstuvwxyz0123456789_-@"):
        raise TuttiError(
            f"invalid environment {selected!r} in env or TUTTI_ENV; expected NAME or PROJECT@NAME"
        )
    saved = read_contexts(environment)
    contexts = saved["contexts"]
    variable_server = environment.get("TUTTI_SERVER", "")
    named = server or ("" if context else variable_server)
    servers = tuple(map(server_url, [named] if isinstance(named, str) else named)) if named else ()
    name = context or environment.get("TUTTI_CONTEXT") or saved.get("current", "")
    if servers and not context:
        # A stored credential is sent only to its own server.
        matching = [key for key, entry in contexts.items() if (entry.get("server"),) == servers]
        name = name if name in matching else next(iter(matching), "")
    if name and name not in contexts:
        raise TuttiError(f"there is no context {name!r}; `tutti context` lists them")
    login = dict(contexts.get(name, {}))
    if context and servers and servers != (login.get("server"),):
        raise TuttiError(
            f"the context {context!r} is for {login.get('server')}; pass either a server or a context"
        )
    if not context:
        login |= login_variables(environment)
    if token:
        login["token"] = token
    found = None
    if not servers and not name:
        # A step always has a server, and starts faster without this.
        from tutti._http.dev_server import find_dev_server

        if found := find_dev_server(environment):
            servers, selected = found[:1], selected or found[1]
    uses_variable_server = bool(variable_server) and servers == (server_url(variable_server),)
    # A credential says who the caller is. A user name beside it asks to act as someone else.
    default_user = "" if login.get("token") or login.get("cert_file") else account_name(environment)
    return Settings(
        servers or (login.get("server") or DEFAULT_SERVER,),
        user=user or default_user,
        trial=environment.get("TUTTI_TRIAL", ""),
        tls_server_name=environment.get("TUTTI_TLS_SERVER_NAME", "")
        if uses_variable_server
        else "",
        env=selected,
        is_local=bool(found),
        in_place=found[2] if found else "",
        **{key: login.get(key, "") for key in LOGIN_VARIABLES},
    )
