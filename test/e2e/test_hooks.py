"""Chat and webhook hooks, the warnings about hooks, and where a failed one shows."""

import contextlib
import json
import urllib.parse

import pytest
from harness import Node, eventually
from secret_harness import files_with, serving, set_secret

MARKUP = (
    "<!channel> <https://example.com/x|see the log> eu,@channel [log](https://example.com) a@b & c"
)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(
        tmp_path_factory.mktemp("node"),
        "--shards",
        2,
        "--http-step-hosts",
        "127.0.0.1",
        "--process-slots",
        1,
        "--kubernetes-api",
        "none",
    )
    yield started
    started.stop()


def definition(name, script="exit 1", **keys):
    job = {"id": "load", "type": "shell", "retry": {"errors": 0}, "script": script}
    return "workflow: " + json.dumps({"id": name, "owner": "ana", "jobs": [{"job": job}]} | keys)


@contextlib.contextmanager
def receiver(*statuses):
    """Yields its URL and the requests. It responds with the statuses in turn, then with 200."""
    seen = []

    def answer(request, body):
        seen.append((request, body))
        return [*statuses, 200][min(len(seen) - 1, len(statuses))], f"POST {request.path}"

    with serving(answer) as url:
        yield url, seen


def failed_hooks(node, name):
    return [
        x for x in node.get(f"/attention?workflow={name}")["elements"] if x["kind"] == "hook_failed"
    ]


def test_inserted_values_stay_text_and_the_authors_markup_stays_markup(node):
    with receiver() as (url, seen):
        hooks = [
            {"chat": url + "/chat", "message": "<!here> <$link|runbook> $failure_message"},
            {"webhook": url + "/data?m=$failure_message"},
        ]
        node.run(
            definition(
                "markup",
                f"echo '{MARKUP}' >&2; exit 1",
                on_failure=hooks,
                params={"link": "https://x.test/?a&b"},
            ),
            code=1,
        )
    (_, chat), (request, data) = sorted(seen, key=lambda x: x[0].path)
    assert chat["text"] == (
        "<!here> <https://x.test/?a&amp;b|runbook> The process ended with exit code 1: &lt;!channel&gt; "
        "&lt;https://example.com/x|see the log&gt; eu,@\u200bchannel [log]\u200b(https://example.com) a@b &amp; c"
    )
    assert data["failure_message"].endswith(MARKUP)
    assert urllib.parse.parse_qs(urllib.parse.urlsplit(request.path).query) == {
        "m": [data["failure_message"]]
    }


def test_url_and_headers_can_be_secrets(node):
    url_secret, token = {"secret": "hook/url"}, {"secret": "hook/token", "prefix": "Bearer "}
    hooks = [
        {"chat": url_secret, "headers": {"Authorization": token, "X-Plain": "1"}},
        {"webhook": {"url": url_secret}, "secrets": {"Authorization": token}},
    ]
    with receiver() as (url, seen):
        set_secret(node, "hook/url", url + "/services/Zq8vK2mw\n")
        set_secret(node, "hook/token", "K2mwZq8v")
        assert "warning" not in node.push(definition("hidden", on_failure=hooks)).stderr
        node.tutti("run", "hidden", code=1)
    assert [(x.path, x.headers["Authorization"]) for x, _ in seen] == [
        ("/services/Zq8vK2mw", "Bearer K2mwZq8v")
    ] * 2
    assert failed_hooks(node, "hidden") == files_with(node, "Zq8v") == []
    stored = node.get("/workflows/hidden/versions/latest/yaml")["yaml"]
    assert node.call(
        "PUT",
        "/workflows/actions/validate/yaml?details=true",
        stored,
        {"Content-Type": "application/yaml"},
    ).json["unchanged"]


@pytest.mark.parametrize(
    ("keys", "warning"),
    [
        (
            {"on_failure": {"chat": "https://chat.test/$workflow_instance_id"}},
            "does not list the host chat.test",
        ),
        (
            {"on_success": {"webhook": "$url"}, "params": {"url": "https://hook.test/"}},
            "does not list the host hook.test",
        ),
        (
            {"on_failure": {"job": {"type": "kubernetes", "kubernetes": {"image": "pager"}}}},
            "kubernetes-api",
        ),
        ({"on_failure": {"chat": {"secret": "absent"}}}, "there is no secret absent"),
        (
            {
                "on_failure": {"mail": "$to", "smtp": "smtp://mail.test"},
                "params": {"to": "Data Team"},
            },
            "not an address",
        ),
    ],
)
def test_push_and_validate_warn_about_a_hook_that_cannot_work(node, keys, warning):
    assert warning in node.push(definition("warned", **keys)).stderr
    assert warning in node.tutti("validate", "--remote", "workflow.yaml").stdout


def test_a_failed_hook_is_listed_until_it_succeeds(node):
    with receiver(429, 429, 429) as (url, seen):
        node.run(
            definition("listed", on_failure={"chat": url, "retry": {"errors": 2, "backoff": 1}}),
            code=1,
        )
        assert len(seen) == 3
        [entry] = eventually(lambda: failed_hooks(node, "listed"))
        assert (entry["step_id"], entry["workflow_instance_id"]) == ("on_failure", 1)
        for command in (["status"], ["runs", "--failed", "listed"], ["why", "listed/1"]):
            assert "status code 429" in " ".join(node.tutti(*command, "-o", "text").stdout.split())
        node.tutti("run", "listed", code=1)
    eventually(lambda: failed_hooks(node, "listed") == [])


def test_a_failed_success_hook_is_listed_until_it_is_acknowledged(node):
    node.run(
        definition("fine", "exit 0", on_success={"job": {"type": "shell", "script": "exit 3"}})
    )
    assert eventually(lambda: failed_hooks(node, "fine"))[0]["status"] == "SUCCEEDED"
    assert (
        "fine/1 succeeded; hook on_success failed"
        in node.tutti("runs", "--failed", "-o", "text").stdout
    )
    node.tutti("workflow", "acknowledge", "fine")
    assert failed_hooks(node, "fine") == []


def test_a_hook_runs_while_all_process_slots_are_taken(node, tmp_path):
    node.push(definition("hog", f"touch {tmp_path}/started; sleep 600"))
    node.tutti("run", "hog", "-d")
    eventually((tmp_path / "started").exists)
    node.run(
        definition(
            "starved", timeout=1, on_failure={"job": {"type": "shell", "script": "echo paged"}}
        ),
        code=None,
    )
    assert node.tutti("logs", "starved", 1, "on_failure").stdout == "paged\n"
    node.tutti("stop", "--kill", "hog", 1)
