"""The clients, with workflows that need no Python steps."""

import asyncio
import contextlib
import http.client
import http.server
import json
import sys
import threading
import types

import pytest
from harness import PATIENCE, free_address

import tutti
from tutti import errors
from tutti._http.settings import load_settings


@tutti.workflow
def doubling(n: int = 1, ratio: float = 0.5) -> int:
    tutti.shell('echo "n is $n, ratio $ratio"')(n=n, ratio=ratio)
    return n * 2


@tutti.workflow
def waiting(key: str) -> str:
    tutti.wait_for("client/go", key=key)
    return key


@tutti.workflow
def failing() -> None:
    tutti.shell("echo '<b>broken</b>' >&2; exit 3")()


def test_start_by_id_uses_the_declared_types(node):
    node.push(doubling)
    run = node.start("doubling", n=4, ratio=2)
    assert run.result(PATIENCE) == 8
    assert run.logs("shell") == "n is 4, ratio 2.0\n"


def test_errors_are_typed(node):
    run = node.start(doubling)
    run.wait(PATIENCE)
    with pytest.raises(errors.WorkflowNotFound) as raised:
        node.start("unknown")
    assert (raised.value.status, raised.value.reason, raised.value.fields["workflow_id"]) == (
        404,
        "workflow_not_found",
        "unknown",
    )
    with pytest.raises(errors.RunNotFound):
        node.get_run("doubling", 999)
    with pytest.raises(errors.StepNotFound):
        run.logs("unknown")
    with pytest.raises(errors.InvalidParameter):
        node.start(doubling, n="four")
    with pytest.raises(errors.ConnectionFailed):
        tutti.Client(free_address(), retry_timeout=0).get("/node")


def test_an_oversized_definition_is_rejected_with_the_cause(node):
    @tutti.workflow
    def oversized() -> None:
        tutti.shell("true")(text="x" * 300_000)

    for send in (node.push, node.start):
        with pytest.raises(
            errors.BadRequest, match=r"the definition has \d+ bytes .* definition-max-bytes"
        ):
            send(oversized)


def test_timeout_stop_and_restart(node):
    run = node.start(waiting, "later")
    with pytest.raises(errors.WaitTimeout):
        run.result(0.05)
    run.stop()
    with pytest.raises(tutti.RunFailed) as raised:
        run.result(PATIENCE)
    assert raised.value.status == "STOPPED"
    node.signal("client/go", key="now")
    assert run.restart(from_beginning=True, params={"key": "now"}).result(PATIENCE) == "now"


@contextlib.contextmanager
def losing_first_responses(node):
    """A proxy that forwards everything, but drops the first response to each kind of POST."""
    seen = set()

    class Handler(http.server.BaseHTTPRequestHandler):
        def forward(self):
            with contextlib.closing(
                http.client.HTTPConnection(node.url.removeprefix("http://"))
            ) as upstream:
                headers = {name: value for name, value in self.headers.items() if name != "Host"}
                upstream.request(
                    self.command,
                    self.path,
                    self.rfile.read(int(self.headers.get("Content-Length", 0))),
                    headers,
                )
                response = upstream.getresponse()
                body = response.read()
            if self.command == "POST" and self.path not in seen:
                seen.add(self.path)
                return
            self.send_response_only(response.status)
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_POST = forward

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.01,)).start()
        try:
            yield f"127.0.0.1:{proxy.server_port}"
        finally:
            proxy.shutdown()
    assert len(seen) == 3


def test_lost_responses_and_a_dead_node_cause_no_duplicates(node):
    with losing_first_responses(node) as proxy, tutti.Client([free_address(), proxy]) as client:
        run = client.start(failing)
        assert run.wait(PATIENCE) == "FAILED"
        assert run.restart().run_id == 2
    latest = node.get_run(failing)
    assert (latest.instance_id, latest.run_id, node.push(failing)) == (1, 2, 1)


def test_a_request_id_starts_one_run(node):
    assert (
        len(
            {
                node.submit(doubling, {"n": 2}, request_id="orders 2024-01-02").instance_id
                for _ in range(2)
            }
        )
        == 1
    )


def test_the_async_client(node):
    async def main():
        async with tutti.AsyncClient([free_address(), node.url]) as client:
            await client.push(waiting)
            runs = await asyncio.gather(*(client.start("waiting", key=key) for key in "ab"))
            watching = asyncio.create_task(runs[0].watch())
            await asyncio.gather(*(client.signal("client/go", key=key) for key in "ab"))
            with pytest.raises(errors.RunNotFound):
                await client.get_run(waiting, 999)
            return await watching, [await run.result(PATIENCE) for run in runs]

    assert asyncio.run(main()) == ("SUCCEEDED", ["a", "b"])


def test_a_notebook_gets_one_table_that_is_updated(node, monkeypatch):
    updates = []

    def update(bundle, raw):
        updates.append(bundle["text/html"])
        node.signal("client/go", key="<i>")

    display = types.SimpleNamespace(display=lambda *_, **__: types.SimpleNamespace(update=update))
    monkeypatch.setitem(
        sys.modules,
        "IPython",
        types.SimpleNamespace(get_ipython=lambda: types.SimpleNamespace(kernel=1), display=display),
    )
    assert node.start(waiting, "<i>").watch() == "SUCCEEDED"
    assert "SUCCEEDED" not in updates[0]
    assert updates[-1].count("SUCCEEDED") == 2  # The generated step `result` is hidden.


def test_messages_stay_text_in_the_table(node):
    @tutti.workflow
    def markup() -> None:
        failing.function()

    run = node.start(markup)
    run.wait(PATIENCE)
    assert "&lt;b&gt;broken" in run._repr_html_()


def test_a_saved_token_goes_only_to_its_own_server(tmp_path):
    (tmp_path / "tutti").mkdir()
    saved = {"current": "prod", "contexts": {"prod": {"server": "https://a", "token": "t"}}}
    (tmp_path / "tutti/contexts.json").write_text("\ufeff" + json.dumps(saved))
    environment = {"XDG_CONFIG_HOME": str(tmp_path)}

    def chosen(*args, variables=(), **kwargs):
        settings = load_settings(*args, environment=environment | dict(variables), **kwargs)
        return settings.servers[0], settings.token

    assert chosen() == chosen("https://a/") == ("https://a", "t")
    assert (
        chosen("https://b") == chosen(variables={"TUTTI_SERVER": "https://b"}) == ("https://b", "")
    )
    assert chosen(variables={"TUTTI_TOKEN": "own"}) == ("https://a", "own")
    assert chosen(
        context="prod", variables={"TUTTI_TOKEN": "own", "TUTTI_SERVER": "https://b"}
    ) == ("https://a", "t")


def test_an_empty_environment_variable_does_not_select_production() -> None:
    environment = {"XDG_CONFIG_HOME": "/nonexistent", "TUTTI_ENV": ""}
    with pytest.raises(errors.TuttiError, match="TUTTI_ENV is empty"):
        load_settings("https://a", environment=environment)
    assert load_settings("https://a", env="dev", environment=environment).env == "dev"


@pytest.mark.parametrize("variable", ["TUTTI_CA_FILE", "TUTTI_CLIENT_CERT"])
def test_a_missing_certificate_file_is_named(variable, tmp_path, monkeypatch):
    monkeypatch.setenv(variable, str(tmp_path / "absent.pem"))
    with pytest.raises(errors.TuttiError, match=r"cannot load .*absent\.pem"):
        tutti.Client(f"https://{free_address()}", retry_timeout=0).get("/workflows")


def echoing(word, workflow_id, **options):
    @tutti.workflow(id=workflow_id, **options)
    def echo() -> None:
        tutti.shell(f"echo {word}")()

    return echo


NEW_YEAR = {"schedule": "0 3 1 1 *"}


@pytest.mark.parametrize(
    ("name", "deployed", "started"),
    [
        ("removed", NEW_YEAR, {}),
        ("added", {}, NEW_YEAR),
        ("moved", NEW_YEAR, NEW_YEAR | {"timezone": "Asia/Tokyo"}),
        ("signaled", {"on_signal": "client/never"}, {}),
        ("paused", NEW_YEAR, NEW_YEAR),
        ("paused_removed", NEW_YEAR, {}),
        ("disabled", NEW_YEAR, NEW_YEAR | {"properties": {"time_trigger_disabled": True}}),
    ],
)
def test_a_start_leaves_the_triggers_of_a_deployed_workflow(node, capsys, name, deployed, started):
    def state():
        stored = node.get(f"/workflows/{name}/versions/1")
        return (
            stored["is_active"],
            stored["properties_snapshot"],
            node.get(f"/workflows/{name}/versions/latest")["is_active"],
        )

    node.push(echoing("billing", name, **deployed))
    if name.startswith("paused"):
        node.request("PUT", f"/workflows/{name}/actions/deactivate")
    before = state()
    for _ in range(2):
        run = node.start(echoing("experiment", name, **started))
        assert (run.wait(PATIENCE), run.logs("shell")) == ("SUCCEEDED", "experiment\n")
        assert "this run uses version 2" in capsys.readouterr().err
    assert state() == (*before[:2], False)


@pytest.mark.parametrize(
    ("name", "options"),
    [("manual", {}), ("annual", NEW_YEAR), ("awaited", {"start_on": {"client/never": []}})],
)
def test_a_start_with_the_same_triggers_deploys_its_code_on_a_local_server(node, name, options):
    for word in ("old", "new"):
        node.start(echoing(word, name, **options)).wait(PATIENCE)
    run = node.start(name)
    assert (run.wait(PATIENCE), run.logs("shell")) == ("SUCCEEDED", "new\n")


def test_a_start_on_another_server_changes_no_schedule_and_no_workflow_of_others(node):
    with tutti.Client(node.url, user="ana") as ana, tutti.Client(node.url, user="bob") as bob:
        assert ana.start(echoing("draft", "drafted", **NEW_YEAR)).wait(PATIENCE) == "SUCCEEDED"
        assert not node.get("/workflows/drafted/versions/latest")["is_active"]
        for name, options, other in (("nightly", NEW_YEAR, ana), ("owned", {}, bob)):
            ana.push(echoing("billing", name, **options))
            run = other.start(echoing("experiment", name, **options))
            assert (run.wait(PATIENCE), run.logs("shell")) == ("SUCCEEDED", "experiment\n")
            assert "billing" in str(node.get(f"/workflows/{name}/versions/active"))
        assert run.workflow_id == "owned.trial-bob"


def test_a_start_leaves_the_schedule_of_a_subworkflow(node):
    node.push(echoing("billing", "called", **NEW_YEAR))
    child = echoing("experiment", "called")

    @tutti.workflow
    def caller() -> None:
        child()

    assert node.start(caller).wait(PATIENCE) == "SUCCEEDED"
    assert node.get_run("called").logs("shell") == "experiment\n"
    assert node.get("/workflows/called/versions/active")["workflow"]["time_triggers"]


def test_each_run_of_an_instance_has_its_own_result(node):
    @tutti.workflow
    def repeated(number: int) -> int:
        tutti.shell("true")()
        return number

    runs = [node.start(repeated, 1)]
    for number in (2, 3):
        runs[-1].wait(PATIENCE)
        runs.append(runs[-1].restart(from_beginning=True, params={"number": number}))
    assert [run.result(PATIENCE) for run in reversed(runs)] == [3, 2, 1]


def test_a_push_deploys_the_version_that_a_start_left_inactive(node):
    node.push(echoing("billing", "promoted", **NEW_YEAR))
    node.start(echoing("experiment", "promoted")).wait(PATIENCE)
    assert (
        node.push(echoing("billing", "promoted", **NEW_YEAR))
        == node.get("/workflows/promoted/versions/active")["metadata"]["workflow_version_id"]
    )
    node.push(echoing("experiment", "promoted"))
    assert not node.get("/workflows/promoted/versions/active")["workflow"].get("time_triggers")
