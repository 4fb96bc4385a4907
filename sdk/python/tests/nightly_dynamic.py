"""Dynamic workflows with large libraries and many calls."""

import dynamic_flows as flows
import dynamic_frames
from harness import PATIENCE

import tutti


def test_frames_and_models_are_the_same_arguments_in_a_replay(node, tmp_path):
    assert node.start(dynamic_frames.training, tmp_path).result(3 * PATIENCE) == dynamic_frames.training(tmp_path)


def test_a_pickled_workflow_submits_more_calls_than_can_be_open(node, tmp_path):
    crash, echo = flows.crash, flows.echo

    @tutti.workflow(dynamic=True)
    def many_calls(count: int) -> tuple[bool, int]:
        futures = [tutti.job("NoOp").submit(number=number) for number in range(count)]
        futures[0].result()
        is_canceled = tutti.job("Sleep").submit(sleep_seconds=3600).cancel()
        crash(tmp_path)
        return is_canceled, echo(len(tutti.wait(futures)[0]))

    assert node.start(many_calls, 1200).result(3 * PATIENCE) == (True, 1200)
