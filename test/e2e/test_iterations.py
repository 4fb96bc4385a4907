"""Routes and commands about the iterations of loops."""

import base64
import gzip
import json
import sys

import pytest
from harness import eventually


def forecast(node, name):
    """Store 3 fails for one reason, sku b of store 1 for another, until the returned file exists."""
    mended = node.folder / f"{name}.mended"
    node.run(
        f"""
workflow:
  id: {name}
  owner: ana
  jobs:
    - foreach:
        id: fit
        max_failures: all
        loop_params: {{store: [1, 2, 3], sku: [a, b, "x/y, z"]}}
        jobs:
          - job:
              id: model
              type: shell
              interpreter: {sys.executable}
              retry: {{errors: 0}}
              script: |
                import os
                def load(store, sku):
                    if store == 3:
                        raise ValueError(f"series has {{os.environ['loop_index']}} rows")
                    if (store, sku) == (1, "b"):
                        raise KeyError("price")
                print("fitting", os.environ["store"], os.environ["sku"])
                if not os.path.exists("{mended}"):
                    load(int(os.environ["store"]), os.environ["sku"])
""",
        code=1,
    )
    return mended


def loop_path(name, step="fit", run="latest"):
    return f"/workflows/{name}/instances/1/runs/{run}/steps/{step}"


def numbers(node, loop, query):
    return [x["iteration"] for x in node.get(f"{loop}/iterations?{query}")["elements"]]


def codes(node, loop):
    answer = node.get(f"{loop}/iterations/status")
    return base64.b64decode(answer["statuses"]).hex()[: answer["total"]]


def text(node, *words):
    return node.tutti(*words, "-o", "text").stdout


@pytest.fixture(scope="module")
def fit(node):
    forecast(node, "seen")
    return loop_path("seen")


def test_statuses_are_four_bits_each_compressed_and_tagged(node, fit):
    assert codes(node, fit) == "118818118"
    packed = node.call("GET", f"{fit}/iterations/status", headers={"Accept-Encoding": "gzip"})
    answer = json.loads(gzip.decompress(packed.body))
    assert [(x["name"], x["size"]) for x in answer["loop_params"]] == [("store", 3), ("sku", 3)]
    assert (
        node.call(
            "GET", f"{fit}/iterations/status", headers={"If-None-Match": packed.headers["ETag"]}
        ).status
        == 304
    )


def test_failures_are_grouped_with_place_and_common_params(node, fit):
    first, second = node.get(f"{fit}/failures")["groups"]
    assert (first["cause"], first["count"], first["common_params"]) == (1, 3, {"store": 3})
    assert first["message"] == "ValueError: series has # rows"
    assert first["place"].endswith(":4 in load()")
    assert [x["name"] for x in second["samples"]] == ["store=1,sku=b"]


@pytest.mark.parametrize(
    "query, found",
    [
        ("where=store=2", [2, 5, 8]),
        ("where=sku=b+store=02", [5]),
        ("where=store=1&where=store=2,sku=a", [1, 2]),
        ("where=sku=x/y,+z,store=1", [7]),
        ("where=7", [7]),
        ("where=store=4", []),
        ("where=sku=b&status=Failed", [4, 6]),
        ("cause=2", [4]),
        ("status=failed&cursor=4&first=1", [6]),
        ("sort=-iteration&cursor=3", [2, 1]),
        ("offset=8", [9]),
    ],
)
def test_iterations_are_found(node, fit, query, found):
    assert numbers(node, fit, query) == found


@pytest.mark.parametrize(
    "query, named",
    [
        ("where=shop=1", "store, sku"),
        ("where=store", "store=318"),
        ("status=bad", "[bad]"),
        ("sort=size", "[size]"),
        ("state=failed", "[state]"),
    ],
)
def test_a_filter_that_is_not_understood_is_refused(node, fit, query, named):
    answer = node.call("GET", f"{fit}/iterations?{query}")
    assert answer.status == 400 and named in answer.json["message"]


@pytest.mark.parametrize(
    "body, status", [({"casue": 1}, 400), ({"where": ""}, 400), ({"cause": 9}, 404)]
)
def test_a_mistaken_restart_changes_nothing(node, fit, body, status):
    assert node.call("POST", f"{fit}/actions/restart", body).status == status
    assert node.get("/workflows/seen/instances/1")["workflow_run_id"] == 1


def test_durations_agree_with_the_list(node, fit):
    rows = node.get(f"{fit}/iterations?sort=-duration")["elements"]
    took = [x["duration_ms"] for x in rows]
    assert took == sorted(took, reverse=True)
    scale = base64.b64decode(node.get(f"{fit}/iterations/durations")["durations"])
    assert [2 ** ((scale[x["iteration"] - 1] - 1) / 8) for x in rows] == pytest.approx(
        [x + 1 for x in took], rel=0.05
    )


def test_the_stream_of_an_ended_loop_tells_all_and_ends(node, fit):
    events = node.call("GET", f"{fit}/iterations/stream").body.decode()
    assert '"runs":[2,1,2,8,1,1,1,8,2,1,1,8]' in events and "event: end" in events


def test_commands_take_iterations_by_their_params(node, fit):
    assert text(node, "logs", "seen", 1, "fit[store=2,sku=b]", "model") == "fitting 2 b\n"
    assert text(node, "logs", "seen/1/fit[sku=x/y, z,store=1]/model") == "fitting 1 x/y, z\n"
    assert "KeyError" in text(node, "why", "seen/1/fit[4]")
    assert json.loads(node.tutti("get", "seen/1/fit[store=1,sku=b]").stdout)["status"] == "FAILED"
    assert text(node, "get", "seen/1/fit[store=3]").count("ValueError") == 3
    assert "3 iterations" in node.tutti("why", "seen/1/fit[store=3]", code=4).stderr
    assert text(node, "logs", "seen", 1, "--failed").count("fitting") == 4
    assert text(node, "logs", "seen", 1, "fit", "model", "--cause", 2).count("fitting") == 1
    assert "all have store=3" in text(node, "run", "errors", "seen")


def test_causes_are_restarted_one_by_one(node):
    forecast(node, "mend").touch()
    assert "restarted 3 iterations" in text(node, "restart", "mend", 1, "fit", "--cause", 1)
    node.tutti("run", "watch", "mend", code=1)
    assert codes(node, loop_path("mend")) == "111811111"
    assert codes(node, loop_path("mend", run=1)) == "118818118"
    assert "KeyError" in text(node, "why", "mend")
    node.tutti("restart", "mend", 1, "fit", "--cause", 2)
    node.tutti("run", "watch", "mend")


def test_why_names_the_other_cause_after_the_restart_of_one_iteration(node):
    forecast(node, "one").touch()
    node.tutti("restart", "one/1/fit[store=3,sku=a]/model")
    node.tutti("run", "watch", "one", code=1)
    assert "KeyError" in text(node, "why", "one")


def test_iterations_that_wait_for_a_retry_are_told_from_those_that_run(node):
    node.run(
        """
workflow:
  id: flaky
  owner: ana
  jobs:
    - foreach: {id: fit, loop_params: {n: [0, 1]}, jobs: [job: {id: a, type: shell, script: "exit $n"}]}
""",
        "-d",
    )
    eventually(lambda: node.call("GET", loop_path("flaky") + "/failures").status == 200)
    eventually(lambda: codes(node, loop_path("flaky")) == "15")


def test_a_foreach_in_a_while_is_searched_flattened_and_restarted(node):
    mended = node.folder / "nested.mended"
    node.run(
        f"""
workflow:
  id: nested
  owner: ana
  jobs:
    - while:
        id: pages
        loop_params: {{page: 1}}
        condition: page <= 2
        jobs:
          - job: {{id: turn, type: noop, params: {{"!page<long>": page + 1}}}}
          - foreach:
              id: fit
              loop_params: {{part: [a, b]}}
              jobs:
                - job:
                    id: load
                    type: shell
                    retry: {{errors: 0}}
                    script: test ${{page}}${{part}} != 2b || cat {mended}
""",
        code=1,
    )
    pages = loop_path("nested", "pages")
    assert codes(node, pages) == "18"
    [cause] = node.get(f"{pages}/failures")["groups"]
    assert cause["step_id"] == "load" and "No such file" in cause["message"]

    flat = "/views/flatten" + loop_path("nested", "load", 1)

    def ranks(query):
        return [x["iteration_rank"] for x in node.get(f"{flat}?{query}")["elements"]]

    cursor = node.get(f"{flat}?first=3")["page_info"]["end_cursor"]
    assert (
        ranks(f"first=3&cursor={cursor}") == ranks("first=9&statuses=FATALLY_FAILED") == ["12-12"]
    )
    assert ranks(f"last=3&cursor={cursor}") == ["11-11", "11-12"]
    assert ranks("first=9&loopParams=" + base64.urlsafe_b64encode(b'{"part":"a"}').decode()) == [
        "11-11",
        "12-11",
    ]
    assert node.call("GET", f"{flat}/iterations/3-1").status == 404
    summary = node.get(f"{flat}/summary?statusCount=true")
    assert summary["count_by_status"] == {"SUCCEEDED": 3, "FATALLY_FAILED": 1}
    assert summary["representative_iteration"] == node.get(f"{flat}/iterations/2-2")
    assert summary["loop_param_values"] == {"part": ["a", "b"]}

    mended.touch()
    node.tutti("restart", "nested/1/pages[page=2]/fit", "--failed")
    node.tutti("run", "watch", "nested")
    after = node.get("/views/flatten" + loop_path("nested", "load", 2) + "?first=9")["elements"]
    assert [x["workflow_run_id"] for x in after] == [1, 1, 1, 2]
    assert ranks("first=9&statuses=FATALLY_FAILED") == ["12-12"]
