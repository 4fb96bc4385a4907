"""What each YAML block of the manual needs and does, by its key. A block without an entry must simply succeed."""

import datetime as dt
import json
import threading

import deltalake
import openpyxl
import pyarrow as pa
import standardwebhooks
from confluent_kafka import Producer
from harness import PATIENCE, eventually
from manual_blocks import PROGRAM
from manual_trial import SECRET, Case
from pyiceberg.catalog import load_catalog

import tutti

DAYS = pa.table({"day": [dt.date(2026, 1, 5)], "total": [20]})
DBT_PROJECT = {"/srv/shop/dbt_project.yml": "name: shop\n"}
FAILED_LOAD = "FAILED at step load"


def noops(*ids):
    return "jobs:\n" + "".join(f"- job: {{id: {step}, type: noop}}\n" for step in ids)


def approve(step, *words):
    def answer(trial):
        eventually(lambda: trial.step_statuses().get(step) == "RUNNING")
        trial.node.tutti("step", "approve", trial.workflow_id, 1, step, *words)

    return answer


def poll_enrich(trial, **fields):
    return trial.node.ok(
        "POST", "/workers/enrich/poll", {"worker": trial.prefix, "labels": ["zone=eu"], **fields}
    )["jobs"]


def enrich(trial):
    (job,) = eventually(lambda: poll_enrich(trial, wait_ms=1000))
    poll_enrich(
        trial,
        take=0,
        reports=[
            {
                "job": job["job"],
                "fence": job["fence"],
                "status": "succeeded",
                "log": ["{customer} on {day}".format(**job["params"])],
            }
        ],
    )


def write_workbook(trial):
    workbook = openpyxl.Workbook()
    workbook.active.title = "Orders"
    for row in (["Order no.", "price", "Comment"], ["007", 19.99, "urgent"]):
        workbook.active.append(row)
    trial.path("/srv/in").mkdir(parents=True)
    workbook.save(trial.path("/srv/in/orders.xlsx"))


def write_iceberg_table(trial):
    options = {
        "type": "sql",
        "uri": f"sqlite:///{trial.directory}/catalog.db",
        "warehouse": f"file://{trial.directory}",
    }
    catalog = load_catalog("lake", **options)
    catalog.create_namespace("sales")
    table = catalog.create_table("sales.orders", DAYS.schema)
    with table.update_spec() as spec:
        spec.add_identity("day")
    table.append(DAYS)
    trial.connect("lake", url="iceberg://lake", **options)


def write_delta_table(trial):
    deltalake.write_deltalake(trial.path("/srv/tables/clicks"), DAYS, partition_by=["day"])


def post_export(trial, route):
    body = json.dumps({"export": {"day": 20260105, "url": "s3://exports/7"}})
    now = dt.datetime.now(dt.timezone.utc)
    signature = standardwebhooks.Webhook(SECRET).sign("1", now, body)
    trial.node.call(
        "POST",
        route,
        body,
        {
            "webhook-id": "1",
            "webhook-timestamp": str(int(now.timestamp())),
            "webhook-signature": signature,
        },
    )


UPLOAD = {
    "Records": [
        {
            "eventName": "ObjectCreated:Put",
            "s3": {
                "bucket": {"name": "b"},
                "object": {"key": "in/20260105/a.csv", "size": 3, "eTag": "e"},
            },
        }
    ]
}


def post_upload(trial, route):
    trial.node.call("POST", route, UPLOAD, {"Authorization": f"Bearer {SECRET}"})


def queue_upload(trial):
    sqs = trial.world.aws("sqs")
    sqs.send_message(
        QueueUrl=sqs.create_queue(QueueName="uploads")["QueueUrl"], MessageBody=json.dumps(UPLOAD)
    )
    trial.connect("aws", url="sqs://aws", **trial.world.aws_options)


def produce_batch(trial):
    """The broker is librdkafka's mock, which runs as long as the producer exists."""
    trial.producer = Producer({"test.mock.num.brokers": 1})
    trial.producer.produce("batches", '{"day": 20260105}')
    assert trial.producer.flush(PATIENCE) == 0
    (broker,) = trial.producer.list_topics(timeout=PATIENCE).brokers.values()
    trial.connect("events", url=f"kafka://{broker.host}:{broker.port}")


def serve_tickets(trial):
    @tutti.source
    def tickets(check):
        yield {"project": check.settings["project"]}

    stop = threading.Event()
    worker = threading.Thread(
        target=tutti.serve, args=(tickets,), kwargs={"server": trial.node.url, "stop": stop}
    )
    worker.start()
    trial.world.stack.callback(worker.join)
    trial.world.stack.callback(stop.set)


CASES = {
    "guide/approvals:release": Case(
        "deploying to 10 percent of eu", during=approve("ship", "-p", "region=eu")
    ),
    "guide/approvals:pay": Case('"approver": "bo"', during=approve("pay", "--user", "bo")),
    "guide/approvals:ship": Case(
        (
            "mail to release@example.com…needs approval at step ship",
            "POST /chat.example.com/chat/releases…Ship the release?",
        ),
        during=approve("ship"),
    ),
    "guide/approvals:cleanup": Case("drop-tables", during=approve("confirm")),
    "guide/connections:load": Case("kind duckdb"),
    "guide/sql:sales": Case(("copied 2 rows to sales", "totals.xlsx")),
    "guide/sql:stock": Case(
        "raw.stock: sku text, n integer, day date, file text",
        files={"/srv/in/stock_2026-01-15.csv": "sku,n\na,1\n"},
    ),
    "guide/sql:load": Case(("copied 2 rows", '"cursor": "2026-01-15')),
    "guide/sql:enough_rows": Case(
        '"check_passed": true', files={"/srv/in/stock.csv": "id\n1\n2\n"}
    ),
    "guide/sql:valid_rows": Case('"check_passed": true'),
    "reference/copy-files:orders_sheet": Case("copied 1 row to report.xlsx"),
    "reference/copy:load": Case("sales.orders: id text, price decimal\n", before=write_workbook),
    "reference/copy-files:export": Case("copied 1 row"),
    "integrations/dbt:dbt-example": Case(
        'dbt build…--vars={"minimum": 10}', files={"dbt_project.yml": "name: shop\n"}
    ),
    "integrations/dbt:marts": Case("dbt build…tag:daily…--target=prod", files=DBT_PROJECT),
    "integrations/dbt:fresh": Case(
        (
            "dbt source freshness…source:shop",
            "dbt run-operation…grant_select",
            "dbt build…--selector nightly --fail-fast",
        ),
        files=DBT_PROJECT,
    ),
    "guide/retries:revenue": Case("report\n", signals={"orders.ready": {"day": "20260105"}}),
    "reference/files:train": Case("trained", files={"train.py": "print('trained')\n"}),
    "guide/resources:crm-sync": Case("syncing acme"),
    "guide/loops:forecast": Case(("fitting store 317, SKU 1041", "fitting store 319, SKU 1042")),
    "guide/loops:regions": Case(("north has 12 orders", "south has 7 orders")),
    "guide/loops:params": Case(
        "[0.5,0.9] [0.01,1.0] [0,2]",
        steps={"search": "COMPLETED_WITH_ERROR"},
        files={PROGRAM: '#!/bin/sh\necho "$losses $rates $at"\n'},
        context="""
        dag: sequential
        jobs:
        - foreach:
            id: search
            loop_rows: {lr: [0.01, 0.1, 1.0], result: ["0.5", diverged, "0.9"]}
            max_failures: all
            failure_mode: IGNORE_FAILURE
            jobs:
              - job: {id: train, type: shell, script: 'echo "{\\"loss\\": $result}" > "$TUTTI_OUTPUT"', retry: {errors: 0}}
        """,
    ),
    "guide/loops:doubling": Case(" 128\n"),
    "guide/retries:orders": Case(
        (
            f"mail to data@example.com…{FAILED_LOAD}",
            "POST /chat.example.com/hooks/7…No orders for 20260105: …load",
            f"open-ticket orders/1 {FAILED_LOAD}",
        ),
        "FAILED",
        {"load": "FATALLY_FAILED"},
        failing="/opt/orders/load",
    ),
    "guide/retries:on_failure": Case(
        (
            "POST /chat.example.com/chat/data-team",
            f"POST /pager.example.com/events Bearer {SECRET}",
            "mail as alerts to data@example.com",
        ),
        "FAILED",
        {"work": "FATALLY_FAILED"},
        failing=PROGRAM,
    ),
    "reference/failures:load": Case(
        "mail to data@example.com…step load FAILED…\n…\nload",
        "FAILED",
        {"load": "FATALLY_FAILED"},
        failing="/opt/orders/load",
    ),
    "guide/passing-data:handover": Case("loading s3://lake/orders.parquet in 12 batches"),
    "guide/passing-data:report": Case(" 3\n"),
    "guide/passing-data:totals": Case(" 14\n"),
    "guide/workflows:loads": Case(("load orders", "load refunds")),
    "reference/control-flow:partitions": Case(
        "repair\n",
        steps={"new_month": "SKIPPED", "check": "COMPLETED_WITH_ERROR"},
        failing="/srv/etl/check",
    ),
    "reference/schedules:running_totals": Case("add-day 20260105"),
    "guide/retries:rates": Case("curl --fail https://example.com/rates.csv"),
    "guide/schedules:prices": Case("prices of 2026-01-02"),
    "guide/schedules:report": Case("report of 2026-01-05"),
    "guide/schedules:export": Case(
        "export --since 2026-01-02T06:00:00…--before 2026-01-05T06:00:00",
        context="schedule: 0 6 * * MON-FRI\n",
    ),
    "guide/connections:export": Case(f"password of {len(SECRET)} characters"),
    "guide/signals:clean": Case(
        "cleaning the orders of 20260101", signals={"db/orders": {"day": 20260101}}
    ),
    "reference/signals:orders_ready": Case(signals={"db/orders": {"day": "20260105"}}),
    "reference/sinks:catalog": Case(f"POST /lineage.example.com…{SECRET}"),
    "reference/copy:load#2": Case(
        "raw.stock: id integer, day date",
        files={"/srv/in/stock.csv": "id\n1\n"},
        before=write_iceberg_table,
    ),
    "reference/copy:mirror": Case(("copied 2 rows", '"cursor": "2026-01-15')),
    "guide/signals:orders.landed": Case(
        '"day": …20260105…"key": "20260105/orders.csv"',
        files={"/srv/landing/20260105/orders.csv": "id\n"},
    ),
    "guide/signals:load-orders": Case(
        "2 /srv/landing/20260106/a b.csv",
        files={"/srv/landing/20260106/a b.csv": "id\n1\n"},
        signals={"orders.landed": {"day": 20260106, "path": "/srv/landing/20260106/a b.csv"}},
    ),
    "reference/sources:loads.finished": Case('"day": …20260105…"id": 1, "table_name": "orders"'),
    "reference/sources:lake/orders": Case('"day": "20260105"', before=write_iceberg_table),
    "reference/sources:lake/clicks": Case('"day": "20260105"', before=write_delta_table),
    "reference/sources:exports.done": Case(
        '"day": 20260105, "url": "s3://exports/7"', during=post_export
    ),
    "reference/sources:orders.uploaded": Case(
        '"day": …20260105…"key": "in/20260105/a.csv"', during=post_upload
    ),
    "reference/sources:batches.ready": Case('"day": 20260105', before=produce_batch),
    "reference/sources:orders.uploaded#2": Case('"key": "in/20260105/a.csv"', before=queue_upload),
    "reference/sources:tickets.opened": Case('"project": "DATA"', before=serve_tickets),
    "reference/step-types:hello-jar": Case(
        "java -Xmx256m…hello.jar 20260105", files={"hello.jar": ""}
    ),
    "guide/sql:regions": Case(("north sold 42", "south sold 15")),
    "guide/sql:newest": Case('"archive": {"row_count": 2}'),
    "guide/sql:no_orphans": Case('"volume": …"check_passed": false'),
    "guide/partitions:close_day": Case("changed partitions: day=2026-01-05"),
    "guide/signals:sessions": Case(
        "building the sessions of 20260101",
        signals={"db/clicks": {"day": 20260101, "rows": 8}, "db/users": {"date": 20260101}},
    ),
    "reference/signals:revenue": Case(
        signals={"db/orders": {"day": 20260101, "region": "eu"}, "db/rates": {"day": 20260101}}
    ),
    "reference/templates:trim": Case('"deleted": 1'),
    "reference/templates:purge": Case(
        "keeping 30 days of events",
        context="- job: {id: trim, type: purge, params: {table: events}}\n",
    ),
    "reference/templates:publish": Case("published … rows"),
    "reference/control-flow:staged-load": Case("[drop] drop", steps={"rollback": "UNSATISFIED"}),
    "integrations/workers:lookup": Case("ada on 20260105", before=poll_enrich, during=enrich),
    "guide/workflows:report": Case("report for 2026-01-05"),
    "migrate/rewrite-airflow:orders": Case("extracting 20260105"),
    "migrate/cron:export": Case("export --date 20260105"),
    "migrate/cron:cron-backup": Case("backup 2…-…-"),
    "operate/node:workflow": Case(
        "data 512",
        context='- job: {id: a, type: shell, script: "true"}\n'
        '- job: {id: b, type: shell, script: echo "$TEAM $a__job_memory_mb"}\n',
    ),
    "reference/maestro-yaml:orders": Case("loading mart.orders into /"),
    "reference/maestro-yaml:sessions": Case(
        "building the sessions of 20260101",
        signals={"db/clicks": {"day": 20260101, "rows": 5}, "db/users": {"date": 20260101}},
    ),
    "reference/params:params": Case(
        'world 3 0.5 true [20210101,20210102] {"team":"data"} [] true monday',
        files={
            PROGRAM: '#!/bin/sh\necho "$who $limit $ratio $ok $dates $labels $skipped $both $day"\n'
        },
    ),
    "reference/step-types:twice": Case('"twice": 6'),
    "reference/step-types:train": Case(("batch submit train.py", "batch wait job-7")),
    "reference/step-types:report": Case(
        "papermill…s3://notebooks/report.ipynb s3://notebooks/runs/20260105.ipynb"
    ),
    "reference/step-types:jar": Case(
        "java -Xmx2g…/srv/jobs/report.jar --day 20260105", files={"/srv/jobs/report.jar": ""}
    ),
    "reference/step-types:sql": Case('"id": [1]'),
    "reference/step-types:spark": Case(
        "spark-submit…/srv/score.py 20260105", files={"/srv/score.py": ""}
    ),
    "reference/step-types:dbt": Case("dbt build…tag:daily", files=DBT_PROJECT),
    "reference/step-types:report#2": Case(
        (
            f'POST /api.example.com/reports?day=20260105 Bearer {SECRET} {{"day": 20260105}}',
            'next…"state": "done"',
        )
    ),
    "reference/step-types:export": Case('"status_code": 200'),
    "reference/step-types:orders": Case(
        "limit 100 in run 1",
        files={
            "/srv/pipelines/etl/orders.py": "def load(limit, run): print('limit', limit, 'in run', run)\n"
        },
    ),
    "reference/step-types:python": Case("limit 10"),
    "reference/step-types:copy": Case(
        "copied 1 row", files={"/srv/in/orders.csv": "id,region\n3,west\n"}
    ),
    "reference/step-types:approval": Case('"approved": true', during=approve("example")),
    "reference/yaml:orders": Case("loading mart.orders for 2026-01-05"),
    "reference/yaml:pages": Case(("fetching page 1", "fetching page 5")),
    "reference/control-flow:transition": Case(
        steps={"many": "UNSATISFIED", "none": "UNSATISFIED"},
        context="params: {limit: 10}\n"
        + noops("many", "none", "few")
        + "- job: {id: look, type: noop, params: {n: 3}, transition: [work]}\n",
    ),
    "guide/workflows:dag": Case(context=noops("extract", "clean", "count", "load")),
    "reference/yaml:wait_for": Case(
        context="params: {day: 20260105, rows: 2}\n",
        signals={"db/orders": {"day": 20260105, "hour": 7}, "db/rates": {}},
    ),
    "reference/yaml:on_failure": Case(
        ("mail to data@example.com: No report for 20260105", "unlock\n"),
        "FAILED",
        {"work": "FATALLY_FAILED"},
        failing=PROGRAM,
    ),
    "reference/yaml:counts": Case("42 rows for eu on 2026-01-05"),
    "reference/yaml:shared": Case(" 1\n"),
}
