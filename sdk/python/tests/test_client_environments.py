"""`Client(env=...)`, and clients in the steps of an environment."""

import pytest
from environment_flows import parent
from harness import PATIENCE

import tutti
from tutti import errors


def test_a_client_and_the_clients_of_its_steps_stay_in_the_environment(node):
    node.request("POST", "/projects", {"name": "store"})
    node.request("PUT", "/environments/store@pr-1", {"params": {"schema": "test"}})
    with tutti.Client(node.url, env="pr-1") as branch:
        branch.push(parent, plans=branch.plan_push(parent))
        assert branch.start(parent).result(PATIENCE)[:8] == "testtest"
        assert [event["params"] for event in branch.request("GET", "/signals?name=store.loaded&first=5")["elements"]] == [{"schema": "test"}]
    assert node.get("/signals?name=store.loaded&first=5")["elements"] == []
    with pytest.raises(errors.WorkflowNotFound):
        node.start("store.parent")


@pytest.mark.parametrize("name", ["", "PR 1", "a\nb"])
def test_an_invalid_name_does_not_select_production(name):
    with pytest.raises(errors.TuttiError, match="invalid environment"):
        tutti.Client(env=name)
