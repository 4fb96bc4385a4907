"""The source that is stored with a version."""

import hashlib

import pytest
from harness import Node
from yaml_format import maestro_format

YAML = """# Lädt die Aufträge.
tutti: 2
workflow:
  id: commented
  owner: ana
  jobs:
    - job: {id: a, type: noop}  # version 1
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


def definition(name):
    return {
        "properties": {"owner": "ana"},
        "workflow": {"id": name, "steps": [{"step": {"id": "a", "type": "NoOp"}}]},
    }


def test_yaml_keeps_its_comments_and_a_rollback_returns_to_them(node):
    second = YAML.replace("version 1", "version 2")
    node.push(YAML)
    node.push(second)
    assert node.get("/workflows/commented/versions/active/source")["text"] == second
    node.ok("PUT", "/workflows/commented/versions/1/actions/activate")
    source = node.get("/workflows/commented/versions/active/source")
    assert (source["text"], source["language"], source["generated"]) == (YAML, "yaml", False)


def test_json_gets_generated_yaml(node):
    node.ok("POST", "/workflows", definition("plain"))
    source = node.get("/workflows/plain/versions/1/source")
    assert source["generated"]
    assert source["text"] == node.get("/workflows/plain/versions/1/yaml")["yaml"]


def test_a_python_source_is_stored_outside_the_metadata(node):
    source = {"language": "python", "name": "flow.py", "text": "import tutti\n"}
    assert (
        node.call("POST", "/workflows", definition("traced") | {"tutti_source": "flow.py"}).status
        == 400
    )
    node.ok("POST", "/workflows", definition("traced") | {"tutti_source": source})
    assert source.items() <= node.get("/workflows/traced/versions/1/source").items()
    assert "tutti_source" not in node.get("/workflows/traced/versions/1")["metadata"]


WITH_FILES = """# Lädt die Aufträge.
x-shell: &shell {type: shell}
workflow:
  id: with-files
  owner: ana
  bundle: .
  jobs:
    - job: {<<: *shell, id: a, script: {file: load.sh}}  # the script is in the repository
extra_info: {team: data}"""


@pytest.mark.parametrize("head", ["", "tutti: 2\n"])
def test_yaml_with_script_files_and_a_bundle_is_stored_as_written(node, tmp_path, head):
    (tmp_path / "load.sh").write_text('echo "$(ls load.sh)"\n')
    (tmp_path / "flow.yaml").write_text(head + WITH_FILES)
    node.tutti("run", tmp_path / "flow.yaml")
    assert node.tutti("logs", "with-files/latest", "a").stdout == "load.sh\n"
    source = node.get("/workflows/with-files/versions/active/source")
    assert (
        source.items()
        >= {
            "text": head + WITH_FILES,
            "name": "flow.yaml",
            "needs_files": True,
            "generated": False,
        }.items()
    )
    whole = node.get("/workflows/with-files/versions/active/yaml")["yaml"]
    with maestro_format():
        node.push(whole)
    source = node.get("/workflows/with-files/versions/active/source")
    assert (source["text"], source.get("needs_files")) == (whole, None)


def test_a_push_warns_if_the_written_source_is_too_large(node, tmp_path):
    (tmp_path / "load.sh").write_text("true\n")
    (tmp_path / "flow.yaml").write_text(
        WITH_FILES.replace("with-files", "large") + "\n#" + "x" * 800_000
    )
    assert "exceed 1 MiB" in node.tutti("push", tmp_path / "flow.yaml").stderr
    assert "needs_files" not in node.get("/workflows/large/versions/active/source")


def test_a_source_line_applies_only_to_its_document(node):
    text = YAML.replace("commented", "edited")
    line = f"\n# tutti-source: YQ== Yg== {hashlib.md5(text.encode()).hexdigest()}\n"
    for sent, stored in ((text + line, "b"), (f"{text}\n# edited{line}",) * 2):
        node.push(sent)
        assert node.get("/workflows/edited/versions/latest/source")["text"] == stored


@pytest.mark.parametrize("line", ["see the wiki", "YQ==", "YQ== /w==", "YQ== YQ==\n# more"])
def test_a_comment_that_resembles_a_source_stays_a_comment(node, line):
    text = f"{YAML.replace('commented', 'resembling')}# tutti-source: {line}\n"
    node.push(text)
    assert node.get("/workflows/resembling/versions/latest/source")["text"] == text
