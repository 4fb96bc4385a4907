#include "runtime/model/step_types/settings.hpp"

#include <doctest/doctest.h>

using namespace tutti;
using namespace tutti::model;

namespace {

step_types::descriptor query_type() {
  return {.name = "Query",
          .map = "query",
          .params = {{.name = "query",
                      .type = param_type::map,
                      .entries = {{.name = "text", .verbatim = true},
                                  {.name = "label"},
                                  {.name = "references", .type = param_type::boolean},
                                  {.name = "mode", .choices = {"all", "first"}},
                                  {.name = "limit",
                                   .type = param_type::integer,
                                   .default_value = value{std::int64_t{10}}}}}},
          .make_command = [](const step_types::command_inputs&) {
            return result<step_types::process_command>{step_types::process_command{}};
          }};
}

string_map escaped_query(const string_map& settings) {
  param_map params{{"query", make_param(value{settings})}};
  step_types::escape_verbatim_settings(query_type(), params);
  return *params.find("query")->literal->as<string_map>();
}

result<value_map> resolved_query(const string_map& settings) {
  param map;
  map.evaluated_result = value{settings};
  return step_types::resolve_settings(query_type(), {{"query", map}});
}

} // namespace

TEST_CASE("only verbatim settings have their dollars escaped") {
  const auto settings = escaped_query({{"text", "$body$ ${x} $$"}, {"label", "$day"}});
  CHECK(*settings.find("text") == "$$body$$ $${x} $$$$");
  CHECK(*settings.find("label") == "$day");
}

TEST_CASE("a verbatim setting has references if its map says so") {
  CHECK(*escaped_query({{"text", "$day"}, {"references", "true"}}).find("text") == "$day");
  CHECK(*escaped_query({{"text", "$day"}, {"references", "false"}}).find("text") == "$$day");
}

TEST_CASE("settings get their defaults and their declared types") {
  CHECK(*resolved_query({})->find("limit")->as<std::int64_t>() == 10);
  CHECK(*resolved_query({{"limit", "25"}})->find("limit")->as<std::int64_t>() == 25);
}

TEST_CASE("a setting that is unknown, of the wrong type or no valid choice is rejected") {
  CHECK(resolved_query({{"mode", "first"}}).has_value());
  CHECK(!resolved_query({{"mode", "last"}}).has_value());
  CHECK(!resolved_query({{"limit", "2.5"}}).has_value());
  CHECK(!resolved_query({{"limt", "2"}}).has_value());
}
