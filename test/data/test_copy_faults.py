"""A `Copy` step is killed around its commit, on a real node."""

import os
import signal
import subprocess

import pytest
from harness import PATIENCE, eventually


@pytest.mark.parametrize("in_commit", [False, True])
def test_a_killed_copy_appends_its_rows_once(node, postgres, tmp_path, in_commit):
    name = f"killed_copy_{int(in_commit)}"
    postgres.register(node, "copy-dwh")
    postgres.psql(f"""
        create table {name} (n int); create table {name}_released ();
        create function {name}_wait() returns trigger language plpgsql as $$ begin
            while not exists (select from {name}_released) loop perform pg_sleep(0.02); end loop; return null; end $$;
        create constraint trigger wait after insert on {name} {"initially deferred" if in_commit else ""}
            for each row execute function {name}_wait()""")
    (tmp_path / "in.csv").write_text("n\n1\n2\n")
    settings = f"from: {{path: {tmp_path}/in.csv}}, to: {{connection: copy-dwh, table: {name}}}, mode: append"
    node.run(
        f"workflow: {{id: {name}, owner: ana, jobs: [job: {{id: work, retry: {{backoff: 1s}}, copy: {{{settings}}}}}]}}",
        "--detach",
    )
    port = eventually(
        lambda: postgres.psql(
            "select client_port from pg_stat_activity where wait_event = 'PgSleep'"
        ),
        PATIENCE,
    )
    listing = subprocess.run(
        ["ss", "-Htnp", f"sport = :{port} and dport = :{postgres.port}"],
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    process = int(listing.partition("pid=")[2].partition(",")[0])
    os.kill(process, signal.SIGSTOP)
    postgres.psql(f"insert into {name}_released default values")
    eventually(
        lambda: (
            postgres.psql(
                f"select count(*) from pg_stat_activity where client_port = {port} and state like 'idle%'"
            )
            == "1"
        )
    )
    assert postgres.psql(f"select count(*) from {name}") == ("2" if in_commit else "0")
    os.kill(process, signal.SIGKILL)
    node.tutti("run", "watch", name, 1)
    step = node.get(f"/workflows/{name}/instances/1/runs/1/steps/work/attempts/latest")
    assert (step["step_attempt_id"], step["params"]["row_count"]["evaluated_result"]) == (2, 2)
    assert postgres.psql(f"select count(*) from {name}") == "2"
