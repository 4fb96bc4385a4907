"""`Sql` steps on a real node: definitions, stops, lost processes and servers, sandboxes and drivers."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

import pytest
import skips
from harness import PATIENCE, eventually
from yaml_format import maestro_format

RETRY = "retry: {errors: 2, backoff: 1s}"


def workflow(name, job, keys=""):
    return f"workflow:\n  id: {name}\n  owner: ana\n  {keys}\n  jobs:\n    - job: {{id: work, {job}}}\n"


def attempt(node, name, run=1):
    return node.get(f"/workflows/{name}/instances/1/runs/{run}/steps/work/attempts/latest")


def output(node, name, key):
    return attempt(node, name)["params"][key]["evaluated_result"]


def store_connection(node, name, url, **options):
    node.ok("POST", "/connections", {"connection": {"name": name, "url": url, **options}})


@pytest.fixture(scope="module")
def dwh(node, postgres):
    postgres.register(node, "sql-dwh")


def test_rows_feed_a_loop_and_a_preview(node, postgres, dwh):
    postgres.psql("create table visits (region text, n int, day date)")
    node.file(
        "\ufeffselect * from (values ($$it's $1$$, 1), ('${', :minimum)) v (region, n) -- :no\r\norder by n;\r\n",
        "find.sql",
    )
    done = node.run("""workflow:
  id: sql-rows
  owner: ana
  params: {minimum: 2}
  dag: sequential
  jobs:
    - job: {id: work, sql: {connection: sql-dwh, query: {file: find.sql}}}
    - foreach:
        id: each
        loop_rows: {region: "${region@work}", n: "${n@work}"}
        jobs:
          - job: {id: add, sql: {connection: sql-dwh, query: "insert into visits values (:region, :n, :RUN_DATE_ISO)"}}
    - job:
        id: last
        sql: {connection: sql-dwh, query: ["update visits set n = n + :found where n in (:ns)"],
              params: {"!found<long>": work__row_count, "!ns<array<long>>": work__n}}
""")
    assert "warning" not in done.stderr
    assert (
        postgres.psql("select region, n, day >= current_date - 1 from visits order by n")
        == "it's $1|3|t\n${|4|t"
    )
    assert attempt(node, "sql-rows")["artifacts"]["tutti_data"]["preview"]["rows"] == [
        ["it's $1", "1"],
        ["${", "2"],
    ]


def test_a_query_binds_the_dates_that_a_reference_gets(node):
    store_connection(node, "sql-dates", "sqlite:///:memory:")
    names = [
        "TARGET_RUN_DATE_MINUS_1",
        "TARGET_BUSINESS_DATE_MINUS_1",
        "TARGET_BUSINESS_DATE_PLUS_1_ISO",
    ]
    names += [
        f"DATA_INTERVAL_{end}{form}"
        for end in ("START", "END")
        for form in ("", "_TS", "_DATE", "_DATE_ISO")
    ]
    bound = " || ".join(f":{name}" for name in names)
    references = "".join(f"${{{name}}}" for name in names)
    node.deploy_and_run(f"""tutti: 2
workflow:
  id: sql-dates
  schedule: "0 6 1 1 *"
  calendar: {{weekdays: MON-FRI}}
  jobs:
    - job: {{id: work, sql: {{connection: sql-dates, query: "select {bound}, :expected", params: {{expected: "{references}"}}}}}}
""")
    [[found, expected]] = attempt(node, "sql-dates")["artifacts"]["tutti_data"]["preview"]["rows"]
    assert found == expected


def test_a_query_has_the_local_day_that_its_write_announces(node, tmp_path):
    store_connection(node, "sql-tokyo", f"sqlite:///{tmp_path}/tokyo.db")
    statements = (
        "create table days as select 1 as n, :TARGET_RUN_DATE_ISO as day; select day from days"
    )
    node.deploy_and_run(
        workflow(
            "sql-tokyo",
            f'sql: {{connection: sql-tokyo, query: "{statements}"}}',
            'schedule: {cron: "0 6 3 12 *", timezone: Asia/Tokyo}',
        ),
        "--date",
        "2025-12-03",
    )
    assert output(node, "sql-tokyo", "day") == ["2025-12-03"]
    [partition] = node.get("/partitions?signal=table:sql-tokyo/days")["partitions"]
    assert partition["date"] == "2025-12-03"


def test_long_columns_feed_a_loop(node):
    store_connection(node, "sql-long", "sqlite:///:memory:")
    query = "with recursive t(n) as (select 1 union all select n + 1 from t where n < 300) select n, printf('%03000d', n) as padded from t"
    loop = "    - foreach: {id: each, loop_rows: {n: '${n@work}', padded: '${padded@work}'}, jobs: [job: {id: use, type: noop}]}"
    node.run(
        workflow("sql-long", f'sql: {{connection: sql-long, query: "{query}"}}', "dag: sequential")
        + loop
    )
    found = node.get(
        "/workflows/sql-long/instances/1/runs/1/steps/each/iterations/outputs?first=1000"
    )["elements"]
    assert [element["loop_params"] for element in found] == [
        {"n": n, "padded": f"{n:03000}"} for n in range(1, 301)
    ]


def test_a_null_reaches_later_steps_only_as_a_default(node):
    def query(name, column):
        return f"{{id: {name}, sql: {{connection: sql-memory, result: row, query: 'select {column}'}}}}"

    def step(name):
        return node.get(f"/workflows/sql-null/instances/1/runs/1/steps/{name}/attempts/latest")

    store_connection(node, "sql-memory", "sqlite:///:memory:")
    node.tutti(
        "run",
        node.file(f"""workflow:
  id: sql-null
  owner: ana
  jobs:
    - job: {query("newest", "null as last_id")}
    - foreach: {{id: each, loop_params: {{n: [1, 2]}}, jobs: [{{job: {query("sum", "nullif(:n, 2) as total")}}}]}}
    - while: {{id: pages, loop_params: {{page: 1}}, condition: loop_index < 3, jobs: [{{job: {query("next", "null as page")}}}]}}
    - job:
        id: lenient
        type: noop
        params:
          "!last<string>": params.getFromStepOrDefault('newest', 'last_id', 'none')
          "!totals<array<long>>": params.getFromForeachOrDefault('each', 'sum', 'total', '-1')
    - job: {{id: strict, type: noop, params: {{"!totals<array<long>>": "params.getFromForeach('each', 'sum', 'total')"}}}}
  dag: {{newest: [each], each: [lenient], lenient: [strict, pages]}}
"""),
        code=1,
    )
    assert [step("lenient")["params"][name]["evaluated_result"] for name in ("last", "totals")] == [
        "none",
        [1, -1],
    ]
    assert "returned NULL" in json.dumps(step("strict"))
    assert step("pages")["runtime_state"]["status"] == "FATALLY_FAILED"


def test_duckdb_steps_start_warm_and_paste_only_with_references(node, tmp_path):
    store_connection(node, "sql-duck", f"duckdb:///{tmp_path}/shop.duckdb")
    node.run(
        workflow(
            "sql-create",
            "sql: {connection: sql-duck, query: 'create table t as select range as n from range(200000)'}",
        )
    )
    query = "\"select ${function}(n) as v, '$$' as dollar from t\""
    node.run(
        workflow(
            "sql-paste",
            f"sql: {{connection: sql-duck, references: true, result: row, query: {query}}}",
            "params: {function: max}",
        )
    )
    assert (output(node, "sql-paste", "v"), output(node, "sql-paste", "dollar")) == (199_999, "$")


@pytest.mark.parametrize(
    ("job", "named"),
    [
        ("sql: {connection: a, query: \"select '${day}'\"}", ":day"),
        ("sql: {connection: a, query: [select 1, 'select ${n@other}']}", ":n"),
        ("sql: {connection: a, query: ' ; '}", "sql.query"),
        ("sql: {connection: a, query: {text: x}}", 'unknown key "text"'),
        ("sql: {connection: a, query: {file: missing.sql}}", "missing.sql"),
        ("sql: {connection: a, query: select 1, result: all}", "sql.result"),
        ("sql: {query: select 1}", "sql.connection"),
        ("sql: {connection: a, query: select 1, expect: false}", "sql.expect must be"),
        (
            "sql: {connection: a, query: select 1, expect: {minimum: 1}}",
            'unknown key "minimum"',
        ),
        ("sql: {connection: a, query: select 1, severity: warn}", "requires sql.expect"),
        (
            "sql: {connection: a, query: select 1}, kubernetes: {image: python, args: [a]}",
            "kubernetes.args",
        ),
    ],
)
def test_a_push_rejects_wrong_settings(node, job, named):
    done = node.tutti("push", node.file(workflow("sql-wrong", job)), code=None)
    assert done.returncode != 0
    assert named in done.stderr


@maestro_format()
def test_a_worker_type_keeps_its_map(node):
    node.push(workflow("sql-worker", "type: sql, sql: {query: {file: missing.sql}}"))
    assert "missing.sql" in json.dumps(node.get("/workflows/sql-worker/versions/latest"))


@pytest.mark.parametrize(
    ("name", "job", "named"),
    [
        ("sql-invalid", "sql: {connection: sql-dwh, query: select * from nowhere}", "42P01"),
        (
            "sql-clash",
            "params: {n: text}, sql: {connection: sql-dwh, query: 'create table clash (); select 1 as n'}",
            "column n",
        ),
    ],
)
def test_a_mistake_is_not_retried(node, postgres, dwh, name, job, named):
    node.run(workflow(name, f"{RETRY}, {job}"), code=1)
    assert attempt(node, name)["step_attempt_id"] == 1
    assert named in node.tutti("why", name, 1, code=None).stdout
    assert postgres.psql("select to_regclass('clash')") == ""


def test_checks_warn_and_fail_in_mariadb(node, mariadb):
    mariadb.register(node, "sql-shop")
    mariadb.client(
        "create table stock (item text, n int); insert into stock values ('bolt', 5), ('nut', -2)"
    )
    node.run(
        """workflow:
  id: sql-checks
  owner: ana
  params: {least: 0}
  dag: sequential
  jobs:
    - job: {id: empty, sql: {connection: sql-shop, query: select max(n) as n from stock where n > 9}}
    - job: {id: filled, sql: {connection: sql-shop, query: select count(*) > 0 from stock, expect: true}}
    - job: {id: few, sql: {connection: sql-shop, query: select count(*) from stock, expect: {min: 1, max: 2.5}}}
    - job: {id: warned, sql: {connection: sql-shop, query: select item from stock, expect: no_rows, severity: warn}}
    - job: {id: work, sql: {connection: sql-shop, query: "select item, n from stock", expect: {min: "${least}", max: "${failed_rows@warned}0"}}}
""",
        code=1,
    )
    assert (
        "at least 0 and at most 20, but 1 of 2 rows did not pass: item=nut, n=-2"
        in node.tutti("why", "sql-checks", 1, code=None).stdout
    )
    failed = attempt(node, "sql-checks")
    assert (failed["step_attempt_id"], failed["artifacts"]["tutti_data"]["preview"]["rows"]) == (
        1,
        [["nut", "-2"]],
    )


def test_the_connection_test_logs_in(node, postgres, dwh):
    assert "as etl" in node.tutti("connection", "test", "sql-dwh").stdout
    store_connection(
        node,
        "sql-stranger",
        postgres.url.replace("etl@", "stranger@"),
        password={"secret": "sql-dwh/password"},
    )
    assert (
        "stranger"
        in json.loads(node.tutti("connection", "test", "sql-stranger", code=1).stdout)["message"]
    )


class Write:
    """A step whose INSERT, or whose COMMIT, waits until the test releases it."""

    def __init__(self, node, postgres, name, *, in_commit=False):
        self.node, self.postgres, self.name = node, postgres, name
        postgres.psql(f"""
            create table {name} (n int); create table {name}_released ();
            create function {name}_wait() returns trigger language plpgsql as $$ begin
                while not exists (select from {name}_released) loop perform pg_sleep(0.02); end loop; return null; end $$;
            create constraint trigger wait after insert on {name} {"initially deferred" if in_commit else ""}
                for each row execute function {name}_wait()""")
        # With this option, the database finishes a commit whose client has died.
        survives = "set local client_connection_check_interval = 0; " if in_commit else ""
        node.push(
            workflow(
                name,
                f"{RETRY}, sql: {{connection: sql-dwh, query: '{survives}insert into {name} values (7) returning n'}}",
            )
        )
        node.tutti("run", name, "--detach")
        # Between two sleeps the session has no wait event, so it is looked up only once.
        self.port = eventually(self.sessions, PATIENCE)[0]

    def sessions(self, condition="wait_event = 'PgSleep'"):
        return self.postgres.psql(
            f"select client_port from pg_stat_activity where application_name like 'tutti %' and {condition}"
        ).split()

    def process(self):
        """The process of this node's step that has the session."""
        listing = subprocess.run(
            ["ss", "-Htnp", f"sport = :{self.port} and dport = :{self.postgres.port}"],
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        return int(listing.partition("pid=")[2].partition(",")[0])

    def release(self):
        self.postgres.psql(f"insert into {self.name}_released default values")

    def rows(self):
        return int(self.postgres.psql(f"select count(*) from {self.name}"))


def test_a_stop_cancels_the_query(node, postgres, dwh):
    write = Write(node, postgres, "stopped")
    node.tutti("stop", "stopped", 1)
    node.tutti("run", "watch", "stopped", 1, code=1)
    assert attempt(node, "stopped")["runtime_state"]["status"] == "STOPPED"
    assert write.sessions() == []
    write.release()
    eventually(lambda: not write.sessions("true"))
    assert write.rows() == 0


def test_the_query_of_a_killed_process_ends_and_is_retried(node, postgres, dwh):
    write = Write(node, postgres, "killed")
    os.kill(write.process(), signal.SIGKILL)
    eventually(lambda: write.port not in write.sessions("true"))
    write.release()
    node.tutti("run", "watch", "killed", 1)
    assert (attempt(node, "killed")["step_attempt_id"], write.rows()) == (2, 1)


def test_a_commit_that_the_process_did_not_see_is_not_repeated(node, postgres, dwh):
    write = Write(node, postgres, "unseen", in_commit=True)
    process = write.process()
    os.kill(process, signal.SIGSTOP)
    write.release()
    eventually(write.rows)
    os.kill(process, signal.SIGKILL)
    node.tutti("run", "watch", "unseen", 1)
    assert (
        attempt(node, "unseen")["step_attempt_id"],
        output(node, "unseen", "n"),
        write.rows(),
    ) == (2, [7], 1)


def test_a_restart_does_not_repeat_the_commit_of_a_stopped_step(node, postgres, dwh):
    write = Write(node, postgres, "restarted", in_commit=True)
    process = write.process()
    os.kill(process, signal.SIGSTOP)
    write.release()
    eventually(write.rows)
    node.tutti("stop", "restarted", 1)
    os.kill(process, signal.SIGKILL)
    node.tutti("run", "watch", "restarted", 1, code=1)
    node.ok(
        "POST",
        "/workflows/restarted/instances/1/actions/restart",
        {"restart_policy": "RESTART_FROM_INCOMPLETE"},
    )
    node.tutti("run", "watch", "restarted", 1)
    assert (attempt(node, "restarted", run=2)["params"]["n"]["evaluated_result"], write.rows()) == (
        [7],
        1,
    )


@pytest.mark.parametrize("process_dies", [False, True])
def test_nothing_commits_while_the_server_is_down(start_node, postgres, process_dies):
    node = start_node()
    postgres.register(node, "sql-dwh")
    name = f"orphaned_{int(process_dies)}"
    write = Write(node, postgres, name)
    node.stop(signal.SIGKILL)
    write.release()
    eventually(
        lambda: write.sessions("state = 'idle in transaction' and query like '%txid_current%'")
    )
    assert write.rows() == 0
    if process_dies:
        os.kill(write.process(), signal.SIGKILL)
    node = start_node(folder=node.folder)
    node.tutti("run", "watch", name, 1)
    assert (attempt(node, name)["step_attempt_id"], write.rows()) == (1 + process_dies, 1)


def test_a_node_without_the_driver_or_uv_says_what_to_install(start_node, tmp_path):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "bare"], check=True)
    node = start_node("--uv", "/nonexistent/uv", python=tmp_path / "bare/bin/python")
    store_connection(node, "duck", "duckdb:///:memory:")
    job = "sql: {connection: duck, query: select 1 as n}"
    node.run(workflow("bare", job), code=1)
    assert "duckdb>=" in node.tutti("why", "bare", 1, code=None).stdout
    node.run(workflow("own", f"interpreter: {sys.executable}, {job}"))
    assert "duckdb==" in node.tutti("admin", "drivers", "duckdb").stdout
    assert "psycopg" not in node.tutti("admin", "drivers", "duckdb").stdout
    node.tutti("admin", "drivers", "oracle", code=2)


def test_a_sandbox_keeps_a_database_file_or_names_the_remedy(start_node, request):
    if (
        os.geteuid() != 0
        or subprocess.run(["unshare", "--mount", "--pid", "--fork", "true"], check=False).returncode
        != 0
    ):
        skips.unsupported("sandboxes with their own user need root and namespaces")
    shared = pathlib.Path(tempfile.mkdtemp(prefix="tutti-shared-"))
    request.addfinalizer(lambda: shutil.rmtree(shared))
    shared.chmod(0o777)
    node = start_node(
        "--run-as",
        "ana=41001",
        "--sandbox-write",
        shared,
        "--podman",
        "none",
        python="/usr/bin/python3",
    )
    job = "sql: {connection: file, query: 'create table if not exists t (n); insert into t values (1); select count(*) as n from t'}"
    for number, hidden in enumerate([f"{shared}.db", "/srv/shop.db"]):
        store_connection(node, "file", f"sqlite:///{hidden}")
        node.run(workflow(f"hidden{number}", job), code=1)
        assert "sandbox-write" in node.tutti("why", f"hidden{number}", 1, code=None).stdout
    store_connection(node, "file", f"sqlite:///{shared}/shop.db")
    for count in (1, 2):
        node.run(workflow(f"kept{count}", job))
        assert output(node, f"kept{count}", "n") == [count]
