"""What a team learns of the signals and templates that it shares with another one."""

import itertools
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness import eventually
from login_harness import LoginNode, tutti_at
from role_harness import User, grant

NUMBERS = itertools.count(1)
LOAD = "jobs: [job: {id: a, type: noop, announce: {SHOP/orders: {day: 1}}}]"
CLOSE = "jobs: [job: {id: private, type: noop, wait_for: {SHOP/orders: {day: 1}}}]"
TRIM = """params: {keep_days: 30}
  outputs: {kept: "${days@a}"}
  jobs: [job: {id: a, type: noop, params: {days: $keep_days}}]"""


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LoginNode]:
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


class Team:
    """A project, its directory, and a member. In its files, `SHOP` is the producing project."""

    def __init__(self, node: LoginNode, shop: str = "") -> None:
        self.node, self.name = node, f"team{next(NUMBERS)}"
        self.shop = shop or self.name
        self.directory = node.folder / self.name
        self.directory.mkdir()
        (self.directory / "tutti.yaml").write_text(f"project: {{name: {self.name}}}")
        node.ok("POST", "/projects", {"name": self.name})
        self.member = self.new_member()

    def new_member(self) -> User:
        return User(self.node, f"user{next(NUMBERS)}", f"edit project:{self.name}")

    def write(self, name: str, body: str, kind: str = "workflow") -> Path:
        file = self.directory / f"{name}.yaml"
        text = f"tutti: 2\n{kind}:\n  id: {self.name}.{name}\n  {body}\n"
        file.write_text(text.replace("SHOP", self.shop))
        return file

    def tutti(self, *words: object, code: int | None = 0) -> str:
        done = self.node.tutti(*words, "-o", "text", code=code, token=self.member.token)
        return str(done.stdout + done.stderr)

    def deploy(self, code: int | None = 0) -> str:
        return self.tutti("push", self.directory, code=code)


@pytest.fixture
def shop(node: LoginNode) -> Team:
    team = Team(node)
    team.write("load", LOAD)
    team.write("trim", TRIM, "template")
    team.deploy()
    return team


@pytest.fixture
def books(node: LoginNode, shop: Team) -> Team:
    return Team(node, shop.name)


def execute_hint(node: LoginNode, message: str) -> None:
    [command] = re.findall(r"tutti (role grant .*)", message)
    node.tutti(*shlex.split(command))


def test_the_hints_let_the_whole_team_deploy_and_a_member_see_the_producer(
    node: LoginNode, shop: Team, books: Team
) -> None:
    signal, load = f"{shop.name}/orders", f"{shop.name}.load"
    books.write("close", CLOSE)
    execute_hint(node, books.deploy(code=None))
    books.member = books.new_member()
    books.deploy()
    books.member.start(f"{books.name}.close")
    producer = f"comes from workflow [{load}] of [project:{shop.name}]"
    eventually(lambda: producer in books.tutti("why", f"{books.name}.close"))
    shop.tutti("run", load)
    denial = books.tutti("signal", "lineage", signal, code=None)
    assert "that you can view" in denial
    execute_hint(node, denial)
    lineage = books.tutti("signal", "lineage", signal)
    assert f"{load}/1" in lineage
    assert re.search(rf"{load} +project:{shop.name} .*\(restricted\)", lineage)
    assert "a client" not in lineage and "Not listed" not in lineage
    assert books.member.call("GET", f"/workflows/{load}/overview").status == 403


def test_lineage_does_not_deny_the_runs_that_it_hides(
    node: LoginNode, shop: Team, books: Team
) -> None:
    grant(node, f"project:{books.name}", f"view signal:{shop.name}/orders")
    books.write("report", "start_on: {SHOP/orders: {}}\n  jobs: [job: {id: a, type: noop}]")
    books.deploy()
    shop.tutti("run", f"{shop.name}.load")
    path = f"/lineage?focus={shop.name}/orders"
    assert (
        "started_visible_only"
        not in eventually(
            lambda: [event for event in node.get(path)["events"] if event["started"]]
        )[0]
    )
    [event] = shop.member.get(path)["events"]
    assert (event["started"], event["started_visible_only"]) == ([], True)


def test_a_push_that_drops_the_param_of_another_teams_consumer_is_rejected(
    node: LoginNode, shop: Team, books: Team
) -> None:
    grant(node, f"project:{books.name}", f"view signal:{shop.name}/orders")
    books.write("close", CLOSE)
    books.deploy()
    needs = f"[{books.name}.close] of [project:{books.name}] needs the param [day]"
    assert needs not in shop.tutti("push", shop.write("load", LOAD.replace("1}", "1, date: 1}")))
    renamed = shop.write("load", LOAD.replace("day", "date"))
    assert needs in shop.tutti("validate", "--remote", "--strict", renamed)
    for target in (renamed, shop.directory):
        rejection = shop.tutti("push", target, code=4)
        assert needs in rejection and "--allow-breaking" in rejection and "private" not in rejection
    assert needs in shop.tutti("push", renamed, "--allow-breaking")


def test_a_single_push_of_a_template_names_the_consumers_of_its_events(node: LoginNode) -> None:
    def push(kind: str, name: str, body: str) -> str:
        text = f"tutti: 2\n{kind}:\n  id: {name}\n  {body}\n".replace("SHOP", "shared")
        return str(node.tutti("push", node.file(text), "-o", "text").stderr)

    push("template", "publish", LOAD)
    push("workflow", "publisher", "jobs: [job: {id: a, type: publish}]")
    push("workflow", "closer", CLOSE)
    warnings = push("template", "publish", LOAD.replace("day", "date"))
    assert re.search(r"\[closer\] .* needs the param \[day\]", warnings)


@pytest.mark.parametrize(
    "body",
    [
        "params: {keep_days: 3650}\n  jobs: [CALL]",
        "jobs: [foreach: {id: each, loop_params: {keep_days: [3650]}, jobs: [CALL]}]",
    ],
    ids=["workflow", "loop"],
)
def test_both_remedies_for_a_param_that_is_not_passed_work(books: Team, body: str) -> None:
    def deploy(arguments: str, expected: int, code: int = 0) -> str:
        check = f"job: {{id: b, type: shell, script: 'test $trim__kept = {expected}'}}"
        call = f"job: {{id: trim, type: SHOP.trim, params: {{{arguments}}}}}, {check}"
        books.write("archive", body.replace("CALL", call))
        output = books.deploy(code)
        if code == 0:
            books.tutti("run", f"{books.name}.archive")
        return output

    passed, default = re.findall(r"'([^' ]+: [^' ]+)'", deploy("", 30, code=4))
    for target in (books.directory, books.directory / "archive.yaml"):
        assert passed in books.tutti("validate", "--remote", target, code=4)
    assert "warning" not in deploy(passed, 3650)
    assert "warning" not in deploy(default, 30)
    assert "[keep_day], which is no param" in deploy(default.replace("days", "day"), 30, code=4)


def test_a_new_param_of_a_template_names_the_callers_that_have_it(shop: Team, books: Team) -> None:
    books.write("archive", "params: {region: eu}\n  jobs: [job: {id: a, type: SHOP.trim}]")
    books.write("other", "jobs: [job: {id: a, type: SHOP.trim}]")
    assert "warning" not in books.deploy()
    shop.write("trim", TRIM.replace("keep_days: 30", "keep_days: 30, region: us"), "template")
    [line] = [line for line in shop.deploy(4).splitlines() if "does not pass a new param" in line]
    assert f"{books.name}.archive" in line
    shop.tutti("push", shop.directory, "--allow-breaking")
    shop.write("trim", TRIM.replace("keep_days: 30", "keep_days: 31, region: us"), "template")
    assert "does not pass" not in shop.deploy()


def test_a_pushed_template_names_the_callers_that_have_its_new_param(node: LoginNode) -> None:
    def push(params: str, code: int = 0) -> str:
        file = node.folder / "tidy.yaml"
        file.write_text(
            f"tutti: 2\ntemplate: {{id: tidy, params: {{{params}}}, jobs: [job: {{id: a, type: noop}}]}}"
        )
        variables = {"TUTTI_SERVER": node.url, "TUTTI_TOKEN": node.admin_token}
        done = tutti_at(node.folder, "template", "push", file, code=code, **variables)
        return done.stdout + done.stderr

    push("days: 1")
    node.push(
        "tutti: 2\nworkflow: {id: tidies, params: {region: eu}, jobs: [job: {id: a, type: tidy}]}"
    )
    assert "does not pass" not in push("days: 1, mode: soft")
    assert "[region] gets the template's default" in push("days: 1, region: us", code=4)


def test_a_template_must_pass_its_own_params_too(books: Team) -> None:
    books.write(
        "all", "params: {keep_days: 90}\n  jobs: [job: {id: a, type: SHOP.trim}]", "template"
    )
    assert "[keep_days] gets the template's default" in books.deploy(code=4)
