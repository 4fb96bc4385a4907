"""The workflows of test_deployments.py on a cluster."""

import sys

from harness import PATIENCE, Cluster
from test_deployments import check_workflows

import tutti


def test_a_cluster_serves_code_and_values_after_losing_a_node(tmp_path):
    cluster = Cluster(tmp_path, "--python", sys.executable)
    try:
        with tutti.Client([node.url for node in cluster], retry_timeout=PATIENCE) as client:
            check_workflows(client)
            cluster[0].process.kill()
            assert client.start("tolerant").result(PATIENCE) == [1, 4]
    finally:
        cluster.stop()
