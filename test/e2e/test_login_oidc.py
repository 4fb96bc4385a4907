"""OpenID Connect against an issuer that is built on Authlib."""

import base64
import json
import subprocess
import sys
import threading
import time
import urllib.parse

import flask
import oidc_provider_mock
import pytest
import requests
import werkzeug.serving
from harness import BIN, PATIENCE, ROOT, eventually, free_address
from joserfc import jwk, jwt
from login_harness import LoginNode, bearer, clean_environment, tutti_at


def new_browser():
    session = requests.Session()
    session.trust_env = False
    return session


class Issuer:
    """It can be down, and publishes the keys in `keys` beside its own."""

    def __init__(self):
        self.keys = [jwk.RSAKey.generate_key(auto_kid=True)]
        self.down = False
        bob = oidc_provider_mock.User(sub="bob", claims={"groups": ["data"]})
        app = oidc_provider_mock.app(
            require_nonce=True, require_client_registration=True, user_claims=[bob]
        )
        app.after_request(self.amend)
        self.server = werkzeug.serving.make_server("127.0.0.1", 0, app, threaded=True)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def amend(self, response):
        if self.down:
            return flask.Response(status=503)
        if flask.request.path == "/jwks":
            return flask.jsonify(
                keys=response.json["keys"] + [x.as_dict(private=False) for x in self.keys]
            )
        return response

    def token(self, key=None, alg="RS256", **claims):
        """`exp` and `nbf` count from now; a claim that is None is left out."""
        key = key or self.keys[0]
        claims = {"iss": self.url, "aud": "api", "sub": "bob", "exp": 3600} | claims
        claims = {
            name: x + int(time.time()) if name in ("exp", "nbf") else x
            for name, x in claims.items()
            if x is not None
        }
        return jwt.encode({"alg": alg, "kid": key.kid}, claims, key, [alg])


@pytest.fixture(scope="module")
def issuer():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("AUTHLIB_INSECURE_TRANSPORT", "1")
        started = Issuer()
        yield started
        started.server.shutdown()


@pytest.fixture(scope="module")
def node(issuer, tmp_path_factory):
    folder, address = tmp_path_factory.mktemp("oidc"), free_address()
    client = (
        new_browser()
        .post(
            issuer.url + "/oauth2/clients",
            json={"redirect_uris": [f"http://{address}/auth/oidc/callback"]},
        )
        .json()
    )
    (folder / "secret").write_text(client["client_secret"] + "\n")
    started = LoginNode(
        folder,
        "--shards",
        1,
        "--http",
        address,
        "--oidc-issuer",
        issuer.url + "/",
        "--oidc-client-id",
        client["client_id"],
        "--oidc-client-secret-file",
        folder / "secret",
        "--oidc-audience",
        "api",
        "--oidc-clock-skew",
        "10m",
    )
    yield started
    started.stop()


def way_back(browser, start_url, **form):
    """Logs in at the issuer; gives the URL to which it sends the browser."""
    return browser.post(
        browser.get(start_url).url, form or {"sub": "bob"}, allow_redirects=False
    ).headers["Location"]


@pytest.mark.parametrize(
    ("claims", "said"),
    [
        ({"groups": ["a", "b"], "aud": ["x", "api"]}, '"groups":["a","b"],"method":"oidc"'),
        ({"exp": -100}, '"bob"'),
        ({"nbf": 500}, '"bob"'),
        ({"alg": "PS256"}, '"bob"'),
        ({"exp": -700}, "expired"),
        ({"nbf": 2000}, "not valid yet"),
        ({"exp": None}, "'exp'"),
        ({"aud": "other"}, "audience"),
        ({"aud": None}, "audience"),
        ({"iss": "other"}, "issuer"),
        ({"sub": None}, "'sub'"),
    ],
)
def test_the_claims_of_a_token_are_checked(node, issuer, claims, said):
    answer = node.whoami(bearer(issuer.token(**claims)))
    assert answer.status == (200 if said.startswith('"') else 401)
    assert said in answer.body.decode()


def test_a_token_that_the_issuer_has_not_signed_is_refused(node, issuer):
    head, body, signature = issuer.token().split(".")
    unsigned = base64.urlsafe_b64encode(b'{"alg": "none"}').decode()
    same_id = {"kid": issuer.keys[0].kid}
    for token in (
        f"{unsigned}.{body}.",
        f"{head}.{body}.AA",
        f"{head}.{body}.!",
        f"{head}.{issuer.token(sub='ana').split('.')[1]}.{signature}",
        issuer.token(iss="tutti"),
        issuer.token(jwk.OctKey.generate_key(256, same_id), "HS256"),
        issuer.token(jwk.ECKey.generate_key("P-256", same_id), "ES256"),
    ):
        assert node.whoami(bearer(token)).status == 401


def test_a_browser_logs_in_and_returns_to_a_page_of_this_site(node):
    for wanted, reached in (
        ("/w/etl?tab=runs", "/w/etl?tab=runs"),
        ("//other.invalid", "/"),
        ("/\\other.invalid", "/"),
    ):
        browser = new_browser()
        back = way_back(browser, f"{node.url}/auth/oidc/start?next={urllib.parse.quote(wanted)}")
        assert "login_error" in new_browser().get(back, allow_redirects=False).headers["Location"]
        assert browser.get(back, allow_redirects=False).headers["Location"] == reached
        who = browser.get(node.url + "/api/v3/whoami").json()
        assert (who["user"], who["groups"], who["session"]) == ("bob", ["data"], True)
    assert node.get("/audit?by=bob")["elements"][0]["path"] == "/auth/oidc/callback"
    node.ok("POST", "/grants", {"subject": "group:data", "role": "view", "scope": "metrics"})
    assert node.get("/grants/check?role=view&scope=metrics&user=bob")["allowed"]


def test_a_refusal_of_the_issuer_is_shown(node):
    browser = new_browser()
    back = way_back(browser, node.url + "/auth/oidc/start", action="deny")
    assert "access_denied" in browser.get(back, allow_redirects=False).headers["Location"]


def test_a_code_is_of_no_use_without_its_verifier(node):
    back = way_back(new_browser(), node.url + "/auth/oidc/start")
    [code] = urllib.parse.parse_qs(back.partition("?")[2])["code"]
    answer = node.call("POST", "/auth/oidc/token", {"code": code, "verifier": "x" * 64}, base="")
    assert (answer.status, answer.json["message"]) == (401, "the code belongs to another login")
    assert [x["outcome"] for x in node.get("/audit?q=/auth/oidc/token&first=1")["elements"]] == [
        "refused"
    ]


@pytest.mark.parametrize("flags", [[], ["--no-browser"]])
@pytest.mark.parametrize(
    "program", [[BIN / "tutti"], [sys.executable, "-m", "tutti"]], ids=["native", "python"]
)
def test_the_command_line_logs_in_and_out(node, tmp_path, program, flags):
    with subprocess.Popen(
        [*program, "login", node.url, *flags],
        env=clean_environment(tmp_path, BROWSER="true", PYTHONPATH=ROOT / "sdk/python/src"),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    ) as login:
        try:
            assert "browser" in login.stderr.readline()
            browser = new_browser()
            page = browser.get(way_back(browser, login.stderr.readline().strip()))
            assert '"bob"' in login.communicate(page.text.split()[-1], PATIENCE)[0]
        finally:
            login.kill()
    token = json.loads((tmp_path / "tutti/contexts.json").read_text())["contexts"][node.address][
        "token"
    ]
    assert node.whoami(bearer(token)).json["method"] == "oidc"
    tutti_at(tmp_path, "logout")
    assert node.whoami(bearer(token)).status == 401


def test_keys_rotate_and_outlast_an_issuer_that_is_down(issuer, start_node, monkeypatch):
    def whoami(token):
        return node.call("GET", "/whoami", headers=bearer(token) | {"user": ""})

    monkeypatch.setattr(issuer, "down", True)
    node = start_node(
        "--shards",
        1,
        "--oidc-issuer",
        issuer.url,
        "--oidc-client-id",
        "api",
        "--oidc-user-claim",
        "email",
        "--oidc-groups-claim",
        "realm.roles",
    )
    old = issuer.token(email="bob@example.com", email_verified=True, realm={"roles": ["ops"]})
    assert whoami(old).status == 503
    issuer.down = False
    assert eventually(lambda: whoami(old).json.get("groups")) == ["ops"]
    assert whoami(issuer.token(email="ana@example.com", email_verified=False)).status == 401
    refused = json.loads(
        node.tutti(
            "admin", "audit", "--outcome", "refused", "-s", f"unix:{node.data}/admin.sock"
        ).stdout
    )
    assert len(refused["elements"]) == 1
    monkeypatch.setattr(issuer, "keys", [jwk.ECKey.generate_key(auto_kid=True)])
    new = issuer.token(alg="ES256", email="bob@example.com", email_verified=True)
    assert whoami(new).status == 200
    issuer.down = True
    eventually(
        lambda: whoami(old).status == 401 and node.log.read_text().count("oidc-issuer-failed") == 2
    )
    assert whoami(new).status == 200


def test_a_login_stays_under_the_path_prefix(issuer, tmp_path):
    browser, address = new_browser(), free_address()
    base = f"http://{address}/tools/tutti"
    client = browser.post(
        issuer.url + "/oauth2/clients", json={"redirect_uris": [f"{base}/auth/oidc/callback"]}
    ).json()
    (tmp_path / "secret").write_text(client["client_secret"])
    node = LoginNode(
        tmp_path,
        "--shards",
        1,
        "--http",
        address,
        "--http-path-prefix",
        "/tools/tutti",
        "--oidc-issuer",
        issuer.url,
        "--oidc-client-id",
        client["client_id"],
        "--oidc-client-secret-file",
        tmp_path / "secret",
    )
    try:
        page = browser.get(way_back(browser, f"{base}/auth/oidc/start?next=/w/etl"))
        assert page.url == f"{base}/w/etl"
        assert '"/tools/tutti/assets/' in page.text
        assert "tutti_session.tools.tutti" in browser.cookies
        assert browser.get(f"{base}/api/v3/whoami").json()["user"] == "bob"
        assert browser.get(f"{base}/auth/oidc/callback").url.startswith(f"{base}/?login_error=")
        assert browser.get(f"{base}w").status_code == 404
    finally:
        node.stop()
