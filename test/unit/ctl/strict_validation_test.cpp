#include "tools/ctl/strict_validation.hpp"

#include <boost/json/parse.hpp>
#include <doctest/doctest.h>

TEST_CASE("a warning of the server counts from the edition of its scope") {
  const auto counted = [](const char* yaml, const std::string& scopes) {
    auto warnings = tutti::ctl::server_warnings(
      boost::json::parse(R"({"warnings": ["a", "b", "c", "d"])" + scopes + "}"));
    warnings.push_back(tutti::ctl::diagnostics_of({"+"}).front());
    tutti::ctl::strict_rule rule;
    rule.add({.name = "file.yaml", .text = yaml});
    std::vector<tutti::ctl::diagnostic> errors;
    rule.apply(warnings, errors);
    std::string messages;
    for (const auto& found : errors)
      messages += found.message;
    return messages;
  };
  const auto* scopes = R"(, "warning_scopes": ["all_files", "strict_format", "edition_2", "next"])";
  CHECK(counted("workflow: {}", scopes) == "a");
  CHECK(counted("tutti: 1", scopes) == "ab");
  CHECK(counted("tutti: 2", scopes) == "abcd+");
  CHECK(counted("project: {edition: 2}", scopes) == "abcd+");
  CHECK(counted("tutti: 1", R"(, "edition_2_warnings": ["e"])") == "abcd");
  CHECK(counted("tutti: 2", R"(, "edition_2_warnings": ["e"])") == "abcde+");
  CHECK(counted("workflow: {}", "") == "abcd");
}
