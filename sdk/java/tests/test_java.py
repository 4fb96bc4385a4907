"""Uses the installed jar from outside the checkout."""

import re
import zipfile

import pytest
from harness import BIN, ROOT, Node
from java_harness import SHORT_LIVED_JVM, maven, run


def test_junit_and_checkstyle_pass(build_log):
    assert re.search(r"Tests run: [1-9]\d+, Failures: 0, Errors: 0, Skipped: 0\n", build_log)
    assert "You have 0 Checkstyle violations" in build_log


def test_the_jar_is_self_contained_and_documented(jar):
    with (
        zipfile.ZipFile(jar) as classes,
        zipfile.ZipFile(jar.with_stem(f"{jar.stem}-javadoc")) as javadoc,
    ):
        assert {name.split("/")[0] for name in classes.namelist()} == {"META-INF", "tutti"}
        assert "tutti/shaded/gson/Gson.class" in classes.namelist()
        assert any(name.endswith("tutti/Workflow.html") for name in javadoc.namelist())


def test_the_guide(jar, node, tmp_path):
    """Each Java block that starts with `// NAME.java` is a program, and the text block after it is its output."""
    guide = (ROOT / "docs/integrations/java.md").read_text()
    programs = re.findall(
        r"^```java\n// (\w+)\.java\n(.*?)^```\n.*?^```text\n(.*?)^```", guide, re.M | re.S
    )
    assert len(programs) == 3
    for name, code, _ in programs:
        (tmp_path / f"{name}.java").write_text(code)
    run(
        "javac",
        *(f"-J{option}" for option in SHORT_LIVED_JVM),
        "-cp",
        jar,
        *tmp_path.glob("*.java"),
        cwd=tmp_path,
    )
    for name, _, output in programs:
        assert (
            run(
                "java",
                *SHORT_LIVED_JVM,
                "-cp",
                f"{jar}:.",
                name,
                cwd=tmp_path,
                TUTTI_SERVER=node.url,
            )
            == output
        )


def test_a_jar_step_gets_its_state_back(jar, node, tmp_path):
    run(
        "javac",
        *(f"-J{option}" for option in SHORT_LIVED_JVM),
        "-cp",
        jar,
        "-d",
        ".",
        ROOT / "sdk/java/tests/Sensor.java",
        cwd=tmp_path,
    )
    with zipfile.ZipFile(tmp_path / "sensor.jar", "w") as archive:
        for path in tmp_path.glob("*.class"):
            archive.write(path, path.name)
    assert (
        run(
            "java",
            *SHORT_LIVED_JVM,
            "-cp",
            f"{jar}:.",
            "Sensor",
            jar,
            cwd=tmp_path,
            TUTTI_SERVER=node.url,
        )
        == "true\n"
    )


def test_tls_tokens_and_secrets(jar, tmp_path):
    run(
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:prime256v1",
        "-nodes",
        "-subj",
        "/CN=test",
        "-addext",
        "subjectAltName=IP:127.0.0.1",
        "-keyout",
        "key.pem",
        "-out",
        "cert.pem",
        cwd=tmp_path,
    )
    node = Node(
        tmp_path,
        "--login",
        "required",
        "--tls-cert",
        tmp_path / "cert.pem",
        "--tls-key",
        tmp_path / "key.pem",
    )
    try:
        token = run(
            BIN / "tutti",
            "token",
            "create",
            "--data",
            node.data,
            "--for",
            "ana",
            "--admin",
            "--purpose",
            "test",
            cwd=tmp_path,
        )
        login = {
            "TUTTI_SERVER": f"https://{node.address}",
            "TUTTI_TOKEN": token.strip(),
            "TUTTI_CA_FILE": str(tmp_path / "cert.pem"),
        }
        run(
            BIN / "tutti",
            "secret",
            "set",
            "db/password",
            cwd=tmp_path,
            input="open sesame",
            **login,
        )
        run(
            BIN / "tutti",
            "role",
            "grant",
            "run",
            "user:ana",
            "--on",
            "secret:db/*",
            cwd=tmp_path,
            **login,
        )
        printed = run(
            "java",
            *SHORT_LIVED_JVM,
            "-cp",
            jar,
            ROOT / "sdk/java/tests/Secured.java",
            cwd=tmp_path,
            **login,
        )
    finally:
        node.stop()
    assert printed.splitlines() == ["11", "not_authenticated", "untrusted"]


def backfill_results(node, workflow_id):
    """The summary that `check` printed, the workflow's result, and the polar nights and mean hours of each day."""
    path = f"/workflows/{workflow_id}/instances/1/runs/1"
    [loop] = [
        step["step_id"]
        for step in node.get(f"{path}/progress")["steps"]
        if step["type"] == "foreach"
    ]
    days = [
        iteration["steps"]["fill"]["outputs"]
        for iteration in node.get(f"{path}/steps/{loop}/iterations/outputs")["elements"]
    ]
    return (
        node.get(f"{path}/steps/check/attempts/latest/logs?stream=stdout")["text"],
        node.get(f"/workflows/{workflow_id}/instances/1/steps/result")["params"]["value"][
            "evaluated_result"
        ],
        [float(day[name]) for day in days for name in ("polar_nights", "mean_hours")],
    )


@pytest.mark.nightly
def test_the_four_forms_of_the_backfill_agree(jar, node, tmp_path):
    first, last = "2021-06-20", "2021-06-22"
    maven("examples/java", tmp_path, "package")
    printed = run(
        "java",
        *SHORT_LIVED_JVM,
        "-jar",
        "target/backfill.jar",
        first,
        last,
        cwd=tmp_path,
        TUTTI_SERVER=node.url,
    )
    for example in ("daylight.yaml", "daylight.json", "python/backfill.py"):
        run(
            BIN / "tutti",
            "run",
            ROOT / "examples" / example,
            "-p",
            f"first={first}",
            "-p",
            f"last={last}",
            cwd=tmp_path,
            TUTTI_SERVER=node.url,
            PYTHONPATH=str(ROOT / "sdk/python/src"),
            PYTHONDONTWRITEBYTECODE="1",
        )
    summary, longest, table = backfill_results(node, "daylight")
    assert (printed, longest, len(table)) == (summary, "2021-06-21", 6)
    for form in ("yaml", "json", "java"):
        assert backfill_results(node, f"daylight-{form}") == (
            summary,
            longest,
            pytest.approx(table, abs=1e-9),
        ), form
