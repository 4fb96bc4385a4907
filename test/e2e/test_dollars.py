"""What `$$` in a param of a subworkflow step means to the child."""

import json

import pytest

# A conversion from JSON writes this format.
pytestmark = pytest.mark.usefixtures("in_maestro_format")

CHILD = "workflow: {id: %s-child, owner: ana, t: inner, jobs: [job: {id: a, type: noop}]}"
PARENT = """workflow:
  id: %s
  owner: ana
  price: US$$t
  jobs:
    - subworkflow:
        id: sub
        workflow_id: %s-child
        late: $${t}
        four: $$$$x
        copied: ${price}
        mixed: ${price}/$${t}/${price}
        items: ["$${t}", $price]
        pairs: {k: "$${t}"}
        nested: {k: "$${t}", count: 1}
"""


def definition(node, form):
    text = PARENT % (form, form)
    if form == "yaml":
        return node.file(text)
    plain = json.loads(
        node.tutti("workflow", "convert", node.file(text)).stdout,
        object_hook=lambda x: {k: v for k, v in x.items() if k != "interpolate_once"},
    )
    return node.file(json.dumps(plain), "parent.json")


@pytest.mark.parametrize(
    ("form", "late", "four"), [("json", "inner", "$x"), ("yaml", "${t}", "$$x")]
)
def test_a_child_reads_again_only_what_a_json_step_spells_out(node, form, late, four):
    expected = {
        "late": late,
        "four": four,
        "price": "US$t",
        "copied": "US$t",
        "mixed": f"US$t/{late}/US$t",
        "items": [late, "US$t"],
        "pairs": {"k": late},
        "nested": {"k": late, "count": 1},
    }
    node.push(CHILD % form)
    node.tutti("run", definition(node, form))
    node.tutti("restart", form, 1, "--from-beginning")
    node.tutti("run", "watch", form, 1)
    for run in (1, 2):
        params = node.get(f"/workflows/{form}-child/instances/1/runs/{run}")["params"]
        assert {name: params[name]["evaluated_result"] for name in expected} == expected


@pytest.mark.parametrize("form", ["json", "yaml"])
def test_convert_keeps_the_meaning_of_dollars(node, form):
    path = definition(node, form)
    before = path.read_text() if form == "json" else node.tutti("workflow", "convert", path).stdout
    yaml = node.tutti("workflow", "convert", node.file(before, "before.json")).stdout
    assert "interpolate_once" not in yaml
    assert json.loads(node.tutti("workflow", "convert", node.file(yaml)).stdout) == json.loads(
        before
    )
