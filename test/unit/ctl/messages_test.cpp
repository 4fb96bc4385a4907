#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"
#include "tools/ctl/output/plain_message.hpp"

#include <random>

using namespace tutti::ctl;

TEST_CASE("Maestro's messages lose their Java classes and internal phrases") {
  CHECK(plain_message("BAD_REQUEST - Exception during dry run validation for workflow w "
                      "Error=[BAD_REQUEST - Expression evaluation throws an exception, "
                      "ArithmeticException: / by zero for expr=[a[0]/0]]")
        == "cannot evaluate the expression [a[0]/0]: division by zero");
  CHECK(plain_message("marked as INTERNALLY_FAILED; MaestroInvalidExpressionException: BAD_REQUEST "
                      "- Expression evaluation throws an exception, NumberFormatException: For "
                      "input string: \"a\" for expr=[Long.valueOf('a')]")
        == "cannot evaluate the expression [Long.valueOf('a')]: \"a\" is not a number");
  CHECK(plain_message("ParameterDefinition type mismatch name [n] from [STRING] != to [LONG]")
        == "param \"n\" must have the type LONG, not STRING");
}

TEST_CASE("the error of a user's program keeps its words") {
  for (const std::string message :
       {"ValueError: boom (etl.py:12 in load)", "java.lang.IllegalStateException: no input",
        "KeyError: [a][b]"})
    CHECK(plain_message(message) == message);
}

TEST_CASE("any sequence of pieces of Maestro's messages is reworded to one line") {
  const words pieces{"instance [",
                     "]",
                     "[",
                     "][",
                     "a",
                     "$1",
                     "$",
                     "*",
                     "#",
                     ": ",
                     "; ",
                     "\n",
                     " for expr=[",
                     "marked as ",
                     "Expression evaluation throws an exception, ",
                     "the expression ["};
  for (unsigned seed = 0; seed < 2000; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    std::string message;
    for (auto count = random() % 16; count > 0; --count)
      message += pieces[random() % pieces.size()];
    REQUIRE_FALSE(contains(plain_message(message), "\n"));
  }
}

TEST_CASE("a reason code selects the message and the next command, and is in the JSON") {
  fake_server server;
  server.answer(
    "GET /api/v3/workflows/hello/instances/9", 404,
    R"({"status":404,"detail":"any text","reason":"instance_not_found","fields":{"workflow_id":"hello","instance_id":9}})");
  shell sh;
  CHECK(sh.run({"why", "hello", "9", "-s", server.url()}) == exit_code::refused);
  CHECK(sh.complained() == "tutti: workflow \"hello\" has no instance 9\nNext: tutti runs hello\n");
  CHECK(sh.run({"why", "hello", "9", "-o", "json", "-s", server.url()}) == exit_code::refused);
  CHECK(sh.said().empty());
  const auto described = member(*read_json(sh.complained()), "error");
  CHECK(text_of(described, "reason") == "instance_not_found");
  CHECK(number_of(member(described, "fields"), "instance_id") == 9);
}

TEST_CASE("a reason code without its fields leaves the server's message") {
  fake_server server;
  server.answer("GET /api/v3/node", 404, R"({"detail":"any text","reason":"instance_not_found"})");
  shell sh;
  CHECK(sh.run({"node", "-s", server.url()}) == exit_code::refused);
  CHECK(sh.complained() == "tutti: any text\n");
}
