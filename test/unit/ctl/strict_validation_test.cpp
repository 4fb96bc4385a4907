#include "tools/ctl/strict_validation.hpp"

#include <boost/json/parse.hpp>
#include <doctest/doctest.h>

TEST_CASE("a strict validation fails on every warning, but on no note") {
  auto warnings = tutti::ctl::server_warnings(
    boost::json::parse(R"({"warnings": ["a", "b"], "notes": ["note"]})"));
  tutti::ctl::strict_rule rule;
  rule.add({.name = "flow.py", .text = "{}", .strict_warnings = {"c"}});
  std::vector<tutti::ctl::diagnostic> errors;
  rule.apply(warnings, errors);
  std::string messages;
  for (const auto& found : errors)
    messages += found.message;
  CHECK(messages == "abc");
  REQUIRE(warnings.size() == 1);
  CHECK(warnings.front().message == "note");
}
