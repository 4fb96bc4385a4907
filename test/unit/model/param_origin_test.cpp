#include "runtime/model/access/param_origin.hpp"

#include <doctest/doctest.h>

using namespace tutti;
using model::value;

namespace {

using strings = std::vector<std::string>;

value text(std::string content) {
  return value{std::move(content)};
}

/// Whether a job's output is restricted if a caller with only `run` has chosen the input.
bool is_restricted_output(const value& output, const value& input = text("uname")) {
  auto param = model::make_param(input);
  param.evaluated_result = input;
  param.origin = model::origin::restricted(input);
  return model::origin::is_restricted(model::origin::by_content(output, {{"tool", param}}));
}

} // namespace

TEST_CASE("an output is restricted whatever surrounds the restricted word") {
  for (const std::string output :
       {"uname", "bin/uname", "/usr/bin/uname", "../uname", "~/uname", "uname -a", "nice uname",
        "--tool=uname", "@uname", "true;uname", "true\nuname", "$(uname)", R"({"x":"uname"})",
        "https://uname.example/?a=b"}) {
    CAPTURE(output);
    CHECK(is_restricted_output(text(output)));
    CHECK(is_restricted_output(value{strings{"env", output}}));
    CHECK(is_restricted_output(text(output), value{strings{"date", "uname"}}));
  }
}

TEST_CASE("an output is restricted if a map has the word at any depth") {
  const auto program = text("/usr/bin/uname");
  const value nested{model::value_map{{"program", program}}};
  CHECK(is_restricted_output(value{model::string_map{{"program", "/usr/bin/uname"}}}));
  CHECK(is_restricted_output(value{model::string_map{{"uname", "yes"}}}));
  CHECK(is_restricted_output(value{model::value_map{{"settings", nested}}}));
  CHECK(is_restricted_output(value{model::param_map{{"program", model::make_param(program)}}}));
}

TEST_CASE("an output without the restricted word is not restricted") {
  CHECK_FALSE(is_restricted_output(text("/usr/bin/env"), text("us")));
  CHECK_FALSE(is_restricted_output(text("/usr/bin/env"), text("")));
  CHECK_FALSE(is_restricted_output(text("/usr/bin/env"), value{strings{"", "us"}}));
  CHECK_FALSE(is_restricted_output(value{model::string_map{{"program", "/usr/bin/env"}}}));
  CHECK_FALSE(is_restricted_output(value{std::int64_t{7}}));
}

TEST_CASE("an output that is too long to search for each item of a list is restricted") {
  CHECK(is_restricted_output(text(std::string(100'000, 'a')), value{strings(1'000, "b")}));
}
