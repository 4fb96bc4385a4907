"""`renamed_from` and `run_url` in Python."""

import tutti


@tutti.step
def double(number: int) -> int:
    return 2 * number


@tutti.workflow
def old_child(number: int) -> int:
    return double(number)


@tutti.workflow(renamed_from="old_child")
def new_child(number: int) -> int:
    return double(number)


@tutti.step
def check_link(run_url: str) -> str:
    return run_url


@tutti.workflow(on_success=check_link)
def parent() -> int:
    return new_child(4)


def test_a_renamed_subworkflow_continues_its_history(node):
    assert node.start(old_child, 1).result() == 2
    node.push(parent, plans=node.plan_push(parent))
    run = node.start(parent)
    assert run.result() == 8
    assert run.step_result("check_link") == f"{node.url}/w/parent/1"
    assert node.start(new_child, 1).instance_id == 3
