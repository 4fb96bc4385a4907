"""The strict YAML format in real runs: code, conversion and the JSON Schema."""

import copy
import json
import random

import jsonschema
import pytest
import yaml
from yaml_format import maestro_format

HOSTILE = """a  b"c'; touch pwned; $(id) `id` \\ *"""


def test_code_is_not_changed_and_reads_values_from_the_environment(node):
    node.run(
        """tutti: 2
workflow:
  id: as-written
  owner: ana
  defaults: {retry: {errors: 0}}
  params: {region: eu}
  jobs:
    - job:
        id: load-all
        type: shell
        interpreter: python3
        script: |
          import json, os
          json.dump({"text": os.environ["region"], "dollars": "$$ $region ${region}"}, open(os.environ["TUTTI_OUTPUT"], "w"))
    - foreach:
        id: each
        loop_params: {n: [7]}
        jobs:
          - job:
              id: show
              type: shell
              script: |
                set -e
                own=1
                test ! -e pwned
                printf '%s|' "$load_all__text" "$load_all__dollars" "$n" "$own" "$RUN_DATE_ISO" > "$out"
  dag: sequential
""",
        "-p",
        f"region={HOSTILE}",
        "-p",
        f"out={node.folder / 'as-written.txt'}",
        "-p",
        "RUN_DATE=20260105",
    )
    assert (
        node.folder / "as-written.txt"
    ).read_text() == f"{HOSTILE}|$$ $region ${{region}}|7|1|2026-01-05|"


def test_a_default_replaces_only_a_missing_output(node):
    out = node.folder / "defaults.txt"
    node.run(
        """tutti: 2
workflow:
  id: output-defaults
  owner: ana
  defaults: {retry: {errors: 0}}
  jobs:
    - job: {id: a, type: shell, script: 'echo ''{"rows": 42}'' > "$TUTTI_OUTPUT"'}
    - job: {id: b, type: shell, script: 'echo "${a__rows:-0} ${a__errors:-none}" > "$out"'}
  dag: sequential
""",
        "-p",
        f"out={out}",
    )
    assert out.read_text() == "42 none\n"


def test_a_new_workflow_without_an_owner_belongs_to_the_caller(node):
    path = node.file("""tutti: 2
workflow:
  id: sales
  params: {region: eu}
  jobs:
    - job: {id: load, type: shell, script: 'echo "$region, $HOME" > out.txt'}
""")
    node.tutti("run", path, "-u", "ana")
    node.tutti("push", node.file(path.read_text().replace("eu", "us")), "-u", "ben")
    assert node.get("/workflows/sales/versions/latest")["properties_snapshot"]["owner"] == "ana"


def test_a_script_file_and_a_bundle_of_a_strict_file(node):
    project = node.folder / "project"
    project.mkdir()
    (project / "data.txt").write_text("shipped")
    (project / "run.sh").write_text(
        'set -e\necho "$who $(cat "$TUTTI_BUNDLE/data.txt") $${x}" | sed "s/ [0-9]*{/ pid{/"\n'
    )
    (project / "flow.yaml").write_text("""tutti: 2
workflow: {id: files, owner: ana, bundle: ., params: {who: ana}, jobs: [job: {id: a, type: shell, script: {file: run.sh}, retry: {errors: 0}}]}
""")
    node.tutti("run", project / "flow.yaml")
    assert node.tutti("logs", "files", "1", "a").stdout == "ana shipped pid{x}\n"


def random_line(rng):
    """A line of a shell script in Maestro's format."""

    def text():
        return "".join(
            rng.choice(
                [
                    "$word",
                    "${word}x",
                    "${count}",
                    "${rows@first-job}",
                    "$$own",
                    "$${own}",
                    "a",
                    " ",
                    "-",
                    "${RUN_DATE_ISO}",
                    "$$1",
                ]
            )
            + rng.choice([" ", ".", ":"])
            for _ in range(rng.randint(1, 4))
        )

    return rng.choice(
        [
            lambda: f"echo {text()}",
            lambda: f'echo "{text()}"',
            lambda: f"echo '{text()}'",
            lambda: f"""echo "it's {text()}" '"{text()}'""",
            lambda: f"""echo "$$(echo '{text()}')" # it's {text()}""",
            lambda: f"cat <<END\n'{text()}'\nEND",
            lambda: "echo $$(($count << 1))",
            lambda: f"echo 1 2 | awk '{{print $$2 + ${{count}}}}' && echo {text()}",
        ]
    )()


def dump(document, script_style, is_flow):
    class Dumper(yaml.SafeDumper):
        pass

    Dumper.add_representer(
        str,
        lambda dumper, x: dumper.represent_scalar(
            "tag:yaml.org,2002:str", x, script_style if "$" in x else None
        ),
    )
    return yaml.dump(document, Dumper=Dumper, sort_keys=False, default_flow_style=is_flow)


@maestro_format()
def test_generated_scripts_print_the_same_after_a_conversion(node):
    rng = random.Random(56)
    jobs = [
        {
            "job": {
                "id": "first-job",
                "type": "shell",
                "script": """echo '{"rows": 12}' > $$TUTTI_OUTPUT""",
            }
        }
    ]
    jobs += [
        {
            "job": {
                "id": f"j{i}",
                "type": "shell",
                "count": i,
                "script": "\n".join(
                    ["set +u", "own=mine", *(random_line(rng).rstrip() for _ in range(8))]
                ),
            }
        }
        for i in range(12)
    ]
    document = {
        "workflow": {
            "id": "generated",
            "owner": "ana",
            "word": "two  words",
            "dag": "sequential",
            "defaults": {"retry": {"errors": 0}},
            "jobs": jobs,
        }
    }
    for instance, (style, is_flow) in enumerate([("|", False), ("'", False), ('"', True)]):
        path = node.file("# Generated\n" + dump(document, style, is_flow))
        node.tutti("run", path, "-p", "RUN_DATE=20260105")
        node.tutti("workflow", "convert", "--to", "strict", "--write", path)
        assert "tutti: 2" in path.read_text()
        node.tutti("run", path, "-p", "RUN_DATE=20260105")
        for i in range(12):
            before, after = (
                node.tutti("logs", "generated", 2 * instance + n, f"j{i}").stdout for n in (1, 2)
            )
            assert before
            assert after == before, jobs[i + 1]["job"]["script"]


@maestro_format()
def test_a_file_that_cannot_be_converted_is_left_alone(node):
    text = "workflow:\n  id: w\n  x: 1\n  jobs:\n    - job: {id: a, type: shell, interpreter: python3, script: print($x)}\n"
    path = node.file(text)
    done = node.tutti("workflow", "convert", "--to", "strict", "--write", path, code=None)
    assert done.returncode != 0
    assert ":5:" in done.stderr
    assert "read the environment variable x" in done.stderr
    assert path.read_text() == text


@pytest.mark.parametrize(
    "setting",
    [
        "output_files: [/tmp/out.csv]",
        "input_files: {in.csv: frist/out.csv}",
        "input_files: [first/out.csv]",
    ],
)
@maestro_format()
def test_an_invalid_file_setting_is_an_error_only_in_the_strict_format(node, setting):
    text = f"""workflow:
  id: file-settings
  owner: ana
  dag: sequential
  jobs:
    - job: {{id: first, type: shell, command: x, output_files: out.csv}}
    - job: {{id: second, type: shell, command: x, {setting}}}
"""
    assert "ordinary param" in node.tutti("validate", node.file(text)).stderr
    assert (
        "cannot convert step [second]"
        in node.tutti("workflow", "convert", "--to", "strict", node.file(text), code=4).stderr
    )
    for command in ("validate", "push"):
        assert ":8:" in node.tutti(command, node.file("tutti: 2\n" + text), code=4).stderr


def test_a_conversion_does_not_warn_about_a_bundle(node):
    path = node.file(
        "workflow: {id: w, jobs: [job: {id: a, type: shell, command: x, bundle: ./dbt}]}"
    )
    assert node.tutti("workflow", "convert", "--to", "strict", path).stderr == ""


@maestro_format()
def test_a_conversion_warns_about_the_empty_strings_of_a_notebook(node):
    path = node.file(
        "workflow: {id: w, region: '', jobs: [job: {id: a, notebook: {input_path: a.ipynb}}]}"
    )
    assert "empty string" in node.tutti("workflow", "convert", "--to", "strict", path).stderr


def test_a_yaml_file_can_start_with_a_brace(node):
    text = "{tutti: 2, workflow: {id: flow-style, owner: ana, jobs: [job: {id: a, type: shell, command: x}]}}"
    for form in (
        text,
        json.dumps(yaml.safe_load(text)),
        node.tutti("workflow", "convert", "--to", "json", node.file(text)).stdout,
    ):
        node.push(form)


EVERYTHING = """tutti: 2
x-note: anything
is_active: true
workflow:
  id: everything
  owner: ana
  priority: 3
  schedule: [{cron: "30 6 * * *", catchup: latest, params: {n: 6}}, {every: 1h}]
  timezone: Europe/Berlin
  retention: {max_age: 30d}
  defaults: {retry: {errors: 1, backoff: {first: 10s}}, env: {A: b}, sandbox: {cpu: 0.5}}
  on_failure: [{mail: a@example.com, subject: s}, {job: {type: shell, command: "true"}}]
  params: {n: {type: LONG, value: 5, validator: param > 3}}
  jobs:
    - job: {id: a, type: shell, script: "true", timeout: 1h, transition: [b], "!job_memory_mb<long>": n}
    - job: {id: b, sql: {connection: c, query: select 1}, wait_for: {s: {}}, wait_timeout: 1h}
    - job: {id: c, http: {url: "https://example.com", method: GET}}
    - job: {id: d, kubernetes: {image: i, args: [a]}}
    - job: {id: e, approval: {prompt: p, inputs: {x: {type: string}}, notify: {chat: "https://example.com"}}}
    - foreach: {id: f, ranges: {i: {to: 3}}, jobs: [subworkflow: {id: g, sync: false}]}
"""


def maps_in(value):
    if isinstance(value, dict):
        yield value
    for part in (
        value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    ):
        yield from maps_in(part)


def check_schema_agreement(node, extra):
    """Adds `extra` to each map of the document in turn."""
    schema = json.loads(node.tutti("workflow", "schema", "--strict").stdout)
    assert schema == node.get("/schemas/workflow?strict=true")
    jsonschema.Draft7Validator.check_schema(schema)
    validator = jsonschema.Draft7Validator(schema)

    def is_readable(document):
        answer = node.call(
            "PUT",
            "/workflows/actions/validate/yaml?details=true",
            yaml.safe_dump(document),
            {"Content-Type": "application/yaml"},
        )
        return answer.json["definition"] is not None

    original = yaml.safe_load(EVERYTHING)
    assert is_readable(original)
    validator.validate(original)
    rejected = 0
    for index in range(len(list(maps_in(original)))):
        document = copy.deepcopy(original)
        changed = list(maps_in(document))[index]
        changed.update(extra)
        assert validator.is_valid(document) == is_readable(document), changed
        rejected += not validator.is_valid(document)
    assert rejected > 20


def test_the_schema_and_the_reader_agree_on_an_unknown_key_in_every_map(node):
    check_schema_agreement(node, {"unknown": "x"})


def test_the_schema_rejects_the_combinations_that_the_reader_rejects(node):
    validator = jsonschema.Draft7Validator(
        json.loads(node.tutti("workflow", "schema", "--strict").stdout)
    )
    hook = "on_exit: {mail: a@example.com}"
    for keys in [
        "schedule: {cron: '@daily', every: 1h}",
        "schedule: {every: 1h, run_in_gap: true}",
        "schedule: []",
        "time_triggers: [{type: CRON, cron: 0 9 * * *, interval: 1h}]",
        "on_failure: []",
        "on_failure: {chat: {secret: s, message: m}}",
        "params: {priority: 3}",
        "params: {n: }",
        "defaults: {env: prod}",
        "defaults: {retry: {}}",
        "start_on: {s: {n: {'!=': 1}}}",
        "jobs: [job: {id: a, type: noop, retry_policy: {backoff: {type: FIXED_BACKOFF, error_retry_exponent: 2}}}]",
        "jobs: [job: {id: a, type: noop, wait_for: {s: {n: {'!=': 1}}}}]",
        "jobs: [job: {id: a, type: shell, command: x, job_memory_mb: 2GB}]",
        f"jobs: [foreach: {{id: f, ranges: {{i: {{to: 2}}}}, jobs: [job: {{id: a, type: noop, {hook}}}]}}]",
    ]:
        document = {
            "tutti": 1,
            "workflow": {"id": "w", "jobs": [{"job": {"id": "a", "type": "noop"}}]}
            | yaml.safe_load(keys),
        }
        assert not validator.is_valid(document), keys
        answer = node.call(
            "PUT",
            "/workflows/actions/validate/yaml",
            yaml.safe_dump(document),
            {"Content-Type": "application/yaml"},
        )
        assert answer.status == 400, keys
