#pragma once

#include <string_view>

namespace tutti::engine {

/// A command that succeeds, and reports a non-retryable failure, only if the notebook would run
/// with other values than the step has. Its arguments are the notebook, and the names of the params
/// that users set. It finds their values in the environment.
inline constexpr std::string_view notebook_check_command = R"sh(python3 -I -S -c '
import ast, json, os, re, sys
path, *names = sys.argv[1:]
with open(path, encoding="utf-8") as file:
    cells = [cell for cell in json.load(file)["cells"] if cell["cell_type"] == "code"]

def tagged(tag):
    return [cell for cell in cells if tag in cell["metadata"].get("tags", [])]

def other_value(name, cells):
    source = "\n".join("".join(cell["source"]) for cell in cells)
    found = re.search(rf"(?m)(?:^|; *){name} *(?::[^=\n]+)?=(?!=) *(?!.*\b{name}\b)(.*)", source)
    try:
        value, text = ast.literal_eval(found[1]), os.environ[name]
        return "" if value == (text if isinstance(value, str) else json.loads(text)) else found[1]
    except Exception:
        return found[1] if found else ""

declared, problem = tagged("parameters"), ""
own = [cell for cell in cells if cell not in tagged("injected-parameters")]
lost = [name for name in names if not declared and other_value(name, own)]
if lost:
    problem = ("the notebook overwrites the parameters " + ", ".join(lost)
               + "; add the tag parameters to the cell that assigns their defaults")
elif "owner" not in names and re.match(r"[\x22\x27]\w", other_value("owner", declared)):
    problem = ("the owner of the workflow would replace the default of the parameter owner;"
               " set that parameter on the step, or rename it")
if problem:
    print("error: " + problem)
    try:
        with open(os.environ["TUTTI_OUTPUT"], "w") as file:
            json.dump({"failure": {"message": problem},
                       "artifacts": {"maestro_retry": {"type": "RETRY", "retryable": False}}}, file)
    finally:
        sys.exit(0)
sys.exit(1)
')sh";

} // namespace tutti::engine
