"""The Helm chart with `profile: production`."""

import json

from harness import PATIENCE, eventually
from login_harness import tutti_at
from nightly_release import ON_EXECUTOR, check_history_and_new_runs, run
from pod_harness import TUTTI_IMAGE
from release_harness import Release


def install(release):
    (shared := release.directory / "shared").mkdir()
    shared.chmod(0o777)
    key = tutti_at(release.directory, "secret", "keygen").stdout
    release.kubectl("create", "secret", "generic", "key", f"--from-literal=secret.key={key}")
    release.install(
        "profile=production",
        "secretKeySecret=key",
        "blobStore=/shared",
        "executors.replicas=1",
        f"members.volumes[0].name=shared,members.volumes[0].hostPath.path={shared}",
        "members.volumeMounts[0].name=shared,members.volumeMounts[0].mountPath=/shared",
    )
    release.wait_until_replicated()


def test_a_production_release_keeps_its_settings_and_executors_through_a_ca_rotation_and_a_restart(
    space, tmp_path
):
    def checks():
        return {
            finding["check"]
            for finding in json.loads(release.tutti("admin", "doctor", code=1))["findings"]
        }

    release = Release(space, tmp_path)
    try:
        install(release)
        run(release, "first", ON_EXECUTOR)
        release.tutti("secret", "set", "word", stdin="correct-horse")
        found = checks()
        release.tutti("cluster", "set", "run-retention=365d")
        release.tutti("cluster", "rotate-ca")
        release.upgrade(
            "members.podAnnotations.round=second", "executors.podAnnotations.round=second"
        )
        check_history_and_new_runs(release)
        in_pod = {
            "script": "printf $W | wc -c",
            "secrets": {"W": {"secret": "word"}},
            "kubernetes": {"image": TUTTI_IMAGE},
        }
        assert run(release, "pod", ON_EXECUTOR | in_pod) == "13\n"
        settings = [
            line.split()[:2]
            for line in release.tutti("cluster", "settings", "-o", "text").splitlines()
        ]
        assert ["run-retention", "365d"] in settings and ["environment", "prod"] in settings, (
            settings
        )
        assert found == {"backup-to", "kubernetes-namespace", "tls-cert"}, release.tutti(
            "admin", "doctor", "-o", "text", code=1
        )
        eventually(lambda: checks() - {"ca"} == found, PATIENCE)
    finally:
        release.helm("uninstall", "tutti", "--ignore-not-found")
