"""Mail hooks against a strict SMTP server."""

import contextlib
import email
import email.policy
import hashlib
import json
import random
import socket
import ssl
import subprocess

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from harness import eventually
from secret_harness import files_with, set_secret
from yaml_format import maestro_format

PASSWORD = "Zq8v:K2@mw"


class Relay:
    """Rejects `unknown@`, and defers as many mails as `deferrals` says."""

    def __init__(self):
        self.mails = []
        self.deferrals = 0
        self.url = ""

    async def handle_RCPT(self, _server, _session, envelope, address, _options):
        if address.startswith("unknown@"):
            return "550 no such user"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server, session, envelope):
        if self.deferrals:
            self.deferrals -= 1
            return "451 try again later"
        self.mails.append((session, envelope, read(envelope.original_content)))
        return "250 OK"


def read(content):
    assert content.isascii()
    message = email.message_from_bytes(content, policy=email.policy.strict)
    assert [x for header in message.values() for x in header.defects] == []
    assert (
        message["Date"].datetime
        and message["Message-ID"]
        and message.get_body()["Content-Transfer-Encoding"]
    )
    return message


@contextlib.contextmanager
def relay_with(**options):
    relay = Relay()
    with socket.socket() as holder:
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
        controller = Controller(
            relay,
            "127.0.0.1",
            port,
            server_hostname="relay.test",
            ready_timeout=60,
            enable_SMTPUTF8=False,
            **options,
        )
        controller.start()
    relay.url = f"smtp://127.0.0.1:{port}"
    try:
        yield relay
    finally:
        controller.stop()


@pytest.fixture
def relay():
    with relay_with() as started:
        yield started


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    """A self-signed certificate, and the server's TLS context."""
    folder = tmp_path_factory.mktemp("tls")
    subprocess.run(
        [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-subj",
            "/CN=relay",
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-keyout",
            "key",
            "-out",
            "cert",
        ],
        cwd=folder,
        check=True,
        capture_output=True,
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "cert", folder / "key")
    return folder / "cert", context


def login_options(context):
    def check(_server, _session, _envelope, _mechanism, login):
        return AuthResult(success=tuple(login) == (b"ana", PASSWORD.encode()), handled=False)

    return {
        "tls_context": context,
        "require_starttls": True,
        "auth_required": True,
        "authenticator": check,
    }


def definition(name, hook, **keys):
    job = {
        "id": "load",
        "type": "shell",
        "retry": {"errors": 0},
        "script": 'echo "can\'t load März" >&2; exit 1',
    }
    return "workflow: " + json.dumps(
        {"id": name, "owner": "ana", "on_failure": hook, **keys, "jobs": [{"job": job}]},
        ensure_ascii=False,
    )


def alert(node, name, hook, **keys):
    """Runs a workflow that fails. Returns why its hook failed, or None."""
    node.run(definition(name, hook, **keys), code=1)
    run = node.get(f"/runs?workflow={name}")["elements"][0]
    return run["failed_hooks"][0]["message"] if "failed_hooks" in run else None


def test_names_subject_and_body_follow_the_rules_of_mail(node, relay):
    subject = "Übertragung für März fehlgeschlagen 😀 " * 4 + "!"
    hook = {
        "mail": [
            "Data Team <data@example.com>",
            '"Doe, J." <j@example.com>',
            "Jörg <o@example.com>",
        ],
        "subject": subject,
        "from": "Tutti <tutti@example.com>",
        "smtp": relay.url,
        "message": "$run_message\n.\n..=\n" + "x" * 2000 + " \nend",
    }
    assert alert(node, "names", hook) is None
    session, envelope, mail = relay.mails[0]
    assert session.host_name != "mail.txt"
    assert (envelope.mail_from, envelope.rcpt_tos) == (
        "tutti@example.com",
        ["data@example.com", "j@example.com", "o@example.com"],
    )
    assert [x.display_name for x in mail["To"].addresses] == ["Data Team", "Doe, J.", "Jörg"]
    assert (mail["From"], mail["Subject"]) == ("Tutti <tutti@example.com>", subject)
    assert mail.get_content().splitlines() == [
        "names/1 FAILED at step load: The process ended with exit code 1: can\u2019t load März",
        ".",
        "..=",
        "x" * 2000 + " ",
        "end",
    ]
    assert max(map(len, envelope.original_content.splitlines())) <= 78


def test_a_mail_hook_is_stored_as_release_0_2_0_stored_it(node):
    """The engine recognizes a mail hook by this script."""
    steps = json.loads(
        node.tutti(
            "workflow", "convert", node.file(definition("stored", {"mail": "a@x.test"}))
        ).stdout
    )["workflow"]["steps"]
    assert hashlib.sha256(steps[-1]["step"]["params"]["script"]["value"].encode()).hexdigest() == (
        "9d0687ca427ec2718970b0970bf86719506b74a9abb74be3270be3fd9dbefa3e"
    )


def test_an_inserted_value_adds_no_header_or_recipient(node, relay):
    assert "recipients" in alert(
        node,
        "added",
        {"mail": "$to", "smtp": relay.url},
        params={"to": "a@x.test\r\nBcc: b@x.test"},
    )
    assert (
        alert(
            node,
            "words",
            {"mail": "a@x.test", "subject": "$s", "smtp": relay.url},
            params={"s": "=?UTF-8?B?eA==?=\nCc: c"},
        )
        is None
    )
    assert [x[2]["Subject"] for x in relay.mails] == ["=?UTF-8?B?eA==?= Cc: c"]


@pytest.mark.parametrize(
    ("hook", "complaint"),
    [
        ({"mail": "Data Team data@example.com"}, "not an address"),
        ({"mail": "a@x.test", "from": "Tutti <t@x.test"}, "not closed"),
        ({"mail": "a@x.test", "smtp": "https://x.test"}, "expected smtp://"),
        ({"mail": "a@x.test", "smtp_user": "ana"}, "both"),
        ({"mail": "a@x.test", "smtp_user": "ana", "smtp_password": "clear"}, "keys of secret"),
        ({"mail": "a@x.test", "secrets": {"A": {"secret": "a"}}}, "smtp_password"),
    ],
)
def test_a_mail_that_cannot_be_sent_is_rejected_at_the_push(node, hook, complaint):
    assert complaint in node.tutti("push", node.file(definition("wrong", hook)), code=4).stderr


@maestro_format()
def test_maestros_format_rejects_a_clear_password_too(node):
    text = definition("wrong", {"mail": "a@x.test", "smtp_user": "ana", "smtp_password": "clear"})
    assert "expected a secret" in node.tutti("push", node.file(text), code=4).stderr


def test_a_deferred_mail_is_retried_and_a_rejected_recipient_is_reported(node, relay):
    relay.deferrals = 1
    assert alert(node, "deferred", {"mail": "a@x.test", "smtp": relay.url}) is None
    assert "<unknown@x.test>: 550" in alert(
        node, "partly", {"mail": "unknown@x.test, b@x.test", "smtp": relay.url}
    )
    assert "550 no such user" in alert(
        node, "nobody", {"mail": "unknown@x.test", "smtp": relay.url}
    )
    assert [x[1].rcpt_tos for x in relay.mails] == [["a@x.test"], ["b@x.test"]]


def test_the_login_of_the_node_goes_only_to_its_own_relay(start_node, certificate, tmp_path):
    (tmp_path / "password").write_text(f"\ufeff{PASSWORD}\r\n")
    with (
        relay_with(**login_options(certificate[1])) as own,
        relay_with(**login_options(certificate[1])) as other,
    ):
        node = start_node(
            "--shards",
            1,
            "--smtp-relay",
            own.url,
            "--smtp-ca-file",
            certificate[0],
            "--smtp-user",
            "ana",
            "--smtp-password-file",
            tmp_path / "password",
            "--mail-from",
            "Tutti <tutti@example.com>",
        )
        assert alert(node, "own", {"mail": "a@x.test"}) is None
        assert "530" in alert(node, "other", {"mail": "a@x.test", "smtp": other.url})
    assert ([x[1].mail_from for x in own.mails], other.mails) == (["tutti@example.com"], [])


def test_relay_and_login_of_a_hook_can_be_secrets(start_node, certificate):
    node = start_node("--shards", 1, "--smtp-ca-file", certificate[0])
    hook = {
        "mail": "a@x.test",
        "smtp": {"secret": "relay"},
        "smtp_user": "ana",
        "smtp_password": {"secret": "password"},
    }
    with relay_with(**login_options(certificate[1])) as relay:
        set_secret(node, "relay", relay.url)
        set_secret(node, "password", PASSWORD)
        assert alert(node, "login", hook) is None
        set_secret(node, "password", "mistyped")
        assert "535" in alert(node, "login", hook)
    assert (len(relay.mails), files_with(node, PASSWORD)) == (1, [])


def test_the_tls_mode_decides_about_starttls(node, start_node, certificate, relay):
    with relay_with(tls_context=certificate[1]) as self_signed:
        hook = {"mail": "a@x.test", "smtp": self_signed.url}
        assert "smtp-ca-file" in alert(node, "untrusted", hook)
        assert alert(start_node("--shards", 1, "--smtp-tls", "none"), "clear", hook) is None
    strict = start_node("--shards", 1, "--smtp-tls", "required", "--smtp-hosts", "127.0.0.1")
    assert "smtp-tls" in alert(strict, "required", {"mail": "a@x.test", "smtp": relay.url})
    assert "smtp-hosts" in alert(
        strict,
        "unlisted",
        {"mail": "a@x.test", "smtp": relay.url.replace("127.0.0.1", "localhost")},
    )
    assert (len(self_signed.mails), relay.mails) == (1, [])


def test_without_a_relay_the_message_goes_to_sendmail(start_node, tmp_path):
    program = tmp_path / "sendmail"
    node = start_node("--shards", 1, "--sendmail", program)
    hook = {
        "mail": "Data Team <data@example.com>",
        "subject": "März",
        "message": "$$(id) `id`\n=_END_OF_MESSAGE\nend",
    }
    assert "no sendmail" in node.push(definition("local", hook)).stderr
    program.write_text(f'#!/bin/sh\necho "$@" > {tmp_path}/arguments; cat > {tmp_path}/mail\n')
    program.chmod(0o755)
    assert alert(node, "local", hook) is None
    mail = read((tmp_path / "mail").read_bytes())
    assert (tmp_path / "arguments").read_text() == "-t -i\n"
    assert (mail["To"], mail["Subject"], mail.get_content()) == (
        hook["mail"],
        "März",
        "$(id) `id`\n=_END_OF_MESSAGE\nend\n",
    )
    assert "will attach no files" in node.push(report("plain", "touch a", "make")).stderr
    node.tutti("run", "plain")
    assert read((tmp_path / "mail").read_bytes()).get_content().startswith("No files are attached")


def report(name, script, attach, **options):
    job = {
        "id": "make",
        "type": "shell",
        "retry": {"errors": 0},
        "script": script,
        "output_files": ["**"],
    }
    workflow = {
        "id": name,
        "owner": "ana",
        "jobs": [{"job": job}],
        "on_exit": {"mail": "a@x.test", "attach": attach, **options},
    }
    return f"tutti: 2\nworkflow: {json.dumps(workflow, ensure_ascii=False)}"


def attachments(mail):
    return [
        (part.get_filename(), part.get_payload(decode=True)) for part in mail.iter_attachments()
    ]


def test_attachments_arrive_with_their_names_and_bytes(node, relay, tmp_path):
    names = [
        "empty",
        "a b.csv",
        "売上" * 40 + ".xlsx",
        'say "x";.PDF',
        "=?UTF-8?B?eA==?=",
        "100%20.txt",
    ]
    files = {
        name: random.Random(size).randbytes(size)
        for name, size in zip(names, [0, 1, 56, 57, 58, 70_000], strict=True)
    }
    for name, content in files.items():
        (tmp_path / name).write_bytes(content)
    node.run(
        report(
            "files",
            f"cp -r {tmp_path} files",
            ["make/${workflow_id}/*.csv", "make"],
            smtp=relay.url,
            message="--=_part--\nend",
        )
    )
    mail = relay.mails[0][2]
    assert sorted(attachments(mail)) == sorted(files.items())
    assert mail.get_body().get_content().splitlines() == ["--=_part--", "end"]


def test_a_mail_names_the_files_that_it_lacks(node, relay):
    node.run(
        report(
            "large",
            "truncate -s 7M fits; echo > more",
            ["make/fits", "make/more", "make/typo"],
            smtp=relay.url,
        )
    )
    _, envelope, mail = relay.mails[0]
    assert attachments(mail) == [("fits", bytes(7 << 20))]
    assert len(envelope.original_content) < 10_240_000
    assert mail.get_body().get_content().splitlines()[:2] == [
        "Not attached: make/more. The attachments of a mail have at most 7 MiB.",
        "Not attached: make/typo. The step has stored no such file.",
    ]
    assert "Not attached: make/more" in str(
        node.get("/workflows/large/instances/1/runs/1/steps/on_exit/attempts/1")["timeline"]
    )


def test_the_mail_of_a_restart_has_the_files_of_that_run(node, relay, tmp_path):
    script = (
        f'echo >> {tmp_path}/runs; wc -l < {tmp_path}/runs > "$TUTTI_ATTACHMENTS/why.txt"; exit 1'
    )
    node.run(report("again", script, "make", smtp=relay.url), code=1)
    node.tutti("restart", "again", 1)
    eventually(lambda: len(relay.mails) == 2)
    assert [attachments(x[2]) for x in relay.mails] == [
        [("why.txt", b"1\n")],
        [("why.txt", b"2\n")],
    ]


@pytest.mark.parametrize("source", ["result.xlsx", "/srv/result.xlsx", "make/../x"])
def test_an_attachment_must_be_a_file_of_a_step(node, source):
    assert (
        "STEP/PATH" in node.tutti("push", node.file(report("wrong", "true", source)), code=4).stderr
    )


@maestro_format()
def test_maestros_format_reads_attach_only_below_mail(node, relay):
    assert (
        "NO hook"
        in node.push(definition("param", {"mail": "a@x.test", "attach": "result.xlsx"})).stderr
    )
    assert (
        alert(node, "below", {"mail": {"to": "a@x.test", "attach": "load", "smtp": relay.url}})
        is None
    )
    assert relay.mails[0][2].get_content().startswith("Not attached: load.")
