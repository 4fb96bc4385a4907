#include "tools/ctl/python_kind.hpp"

#include <doctest/doctest.h>

#include <string>

using tutti::ctl::python_kind;
using tutti::ctl::python_kind_of;

TEST_CASE("a workflow file is recognized however it imports the decorator") {
  for (const std::string source :
       {"import os, tutti as t\r\n@t.workflow\r\ndef f(): ...",
        "\xEF\xBB\xBFimport tutti\nw = tutti.workflow(f)",
        "from tutti import (\n  workflow as flow,\n)",
        "import tutti\n'''\n@tutti.workflow\ndef f():\n  '''doc'''",
        "import tutti\nfrom airflow import DAG\n@tutti.workflow\ndef f(): ..."}) {
    CAPTURE(source);
    CHECK((python_kind_of(source) == python_kind::workflows));
  }
  CHECK((python_kind_of("# tutti: workflows\nw = make()") == python_kind::marked_workflows));
}

TEST_CASE("a script that only mentions workflows is not executed") {
  for (const std::string source :
       {"", "'\\", "import tutti\n# @tutti.workflow\nprint('workflow(')",
        "import tutti\nfor workflow in all: tutti.Client().run(workflow)",
        "from other import workflow\n@workflow\ndef f(): ..."}) {
    CAPTURE(source);
    CHECK((python_kind_of(source) == python_kind::other));
  }
}

TEST_CASE("only a file that imports Airflow is known to have DAGs") {
  CHECK((python_kind_of("import tutti\nfrom airflow.sdk import DAG") == python_kind::dags));
  CHECK(
    (python_kind_of("# An Airflow DAG\nfrom factory import make") == python_kind::possible_dags));
}
