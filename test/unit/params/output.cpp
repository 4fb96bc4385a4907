#include "runtime/params/output.hpp"

#include "test/unit/params/builders.hpp"

#include <doctest/doctest.h>

using namespace tutti;
using namespace tutti::params;
using namespace tutti::params::test;
using model::param_map;
using model::param_mode;
using model::param_source;
using model::param_type;
using model::value;

namespace {

constexpr std::int64_t now = 77;

param_map read(std::string_view json, const param_map* declared = nullptr) {
  auto out = outputs_from_json(json, now, declared);
  REQUIRE_MESSAGE(out.has_value(), (out ? "" : out.error().message));
  return *out;
}

param_map merged(param_map own, const param_map& reported, output_rules rules = {}) {
  auto out = merge_outputs(std::move(own), reported, "s", now, rules);
  REQUIRE_MESSAGE(out.has_value(), (out ? "" : out.error().message));
  return *out;
}

std::string refusal(param_map own, const param_map& reported, output_rules rules = {}) {
  auto out = merge_outputs(std::move(own), reported, "s", now, rules);
  REQUIRE(!out);
  return out.error().message;
}

} // namespace

TEST_CASE("types follow from plain JSON values") {
  auto out = read(R"({"l": 5, "d": 1.5, "b": true, "t": "x", "la": [1, 2], "da": [1, 2.5],
                      "ta": ["a"], "ba": [true], "sm": {"k": "v"}, "m": {"k": 1}})");
  auto type = [&](std::string_view name) { return out.find(name)->type; };
  CHECK(type("l") == param_type::integer);
  CHECK(type("d") == param_type::decimal);
  CHECK(type("b") == param_type::boolean);
  CHECK(type("t") == param_type::text);
  CHECK(type("la") == param_type::long_array);
  CHECK(type("da") == param_type::double_array);
  CHECK(type("ta") == param_type::string_array);
  CHECK(type("ba") == param_type::boolean_array);
  CHECK(type("sm") == param_type::string_map);
  CHECK(type("m") == param_type::map);
  CHECK(out.find("d")->evaluated_result == value{1.5});
  CHECK(out.find("d")->evaluated_time == now);
}

TEST_CASE("a report of artifacts alone has no params") {
  CHECK(read(R"({"artifacts": {"maestro_retry": {"type": "RETRY", "retryable": false}}})").empty());
  CHECK(read(R"({"artifacts": 5})").size() == 1);
}

TEST_CASE("large arrays of whole numbers become ranges") {
  std::string json = R"({"dates": [0)";
  for (int i = 1; i < 300'000; ++i)
    json += "," + std::to_string(i);
  auto out = read(json + "]}");
  const auto* numbers = out.find("dates")->evaluated_result->as<model::int_seq>();
  REQUIRE(numbers);
  CHECK(numbers->compact());
  CHECK(numbers->size() == 300'000);
}

TEST_CASE("declared types settle what a value leaves open") {
  param_map declared{{"e", evaluated(numbers({1}))},
                     {"d", evaluated(value{std::vector<double>{1}})},
                     {"m", evaluated(value{model::value_map{{"k", number(1)}}})},
                     {"s", evaluated(value{model::string_map{{"k", "v"}}})}};
  auto out = read(R"({"e": [], "d": [1, 2], "m": {"k": "v"}, "s": {"k": 1}, "x": []})", &declared);
  CHECK(out.find("e")->type == param_type::long_array);
  CHECK(out.find("d")->type == param_type::double_array);
  CHECK(out.find("m")->type == param_type::map);
  CHECK(out.find("s")->evaluated_result == value{model::string_map{{"k", "1"}}});
  CHECK(out.find("x")->type == param_type::string_array);
}

TEST_CASE("the wrapped form has its own types, results and times") {
  auto out = read(R"({"params": {"a": {"type": "LONG", "value": 1, "evaluated_result": 1,
                      "evaluated_time": 5}, "b": {"type": "STRING", "evaluated_result": "r",
                      "value": "PARAM_VALUE_IDENTICAL_TO_EVALUATED_RESULT"}, "c": 3},
                      "artifacts": {}})");
  CHECK(out.find("a")->evaluated_time == 5);
  CHECK(out.find("b")->literal == text("r"));
  CHECK(out.find("c")->type == param_type::integer);
}

TEST_CASE("broken reports name the parameter") {
  CHECK(!outputs_from_json("{", now));
  CHECK(!outputs_from_json("[1]", now));
  const param_map declared{{"x", evaluated(number(1))}};
  auto null = outputs_from_json(R"({"x": null})", now, &declared);
  REQUIRE(!null);
  CHECK(contains(null.error().message, "Output parameter [x]: found null"));
  auto mixed = outputs_from_json(R"({"x": [1, "a"]})", now);
  REQUIRE(!mixed);
  CHECK(contains(mixed.error().message, "output [x]"));
}

TEST_CASE("a mutable parameter takes the reported value and result") {
  param_map own{{"p", evaluated(text("old"))}};
  auto out = merged(own, read(R"({"p": "new"})"));
  CHECK(out.find("p")->literal == text("new"));
  CHECK(out.find("p")->evaluated_result == text("new"));
  CHECK(out.find("p")->evaluated_time == now);
  CHECK(out.find("p")->source == param_source::output_parameter);
}

TEST_CASE("the step's type wins") {
  param_map own{{"p", evaluated(text("old"))}, {"n", evaluated(number(1))}};
  auto out = merged(own, read(R"({"p": 5})"));
  CHECK(out.find("p")->evaluated_result == text("5"));
  CHECK(contains(refusal(own, read(R"({"n": "abc"})")), "[STRING] != to [LONG]"));
}

TEST_CASE("only mutable parameters can be changed by outputs") {
  param_map own{{"p", evaluated(text("old"))}};
  own.find("p")->mode = param_mode::mutable_on_start;
  CHECK(refusal(own, read(R"({"p": "new"})"))
        == "Cannot modify param with mode [MUTABLE_ON_START] for parameter [p]");
}

TEST_CASE("an output that changes nothing is no change") {
  auto fixed = expression(param_type::integer, "1 + 1");
  fixed.mode = param_mode::constant;
  fixed.evaluated_result = number(2);
  fixed.evaluated_time = 1;
  param_map own{{"p", fixed}};
  CHECK(merged(own, read(R"({"p": 2})")).find("p")->evaluated_result == number(2));
  CHECK(contains(refusal(own, read(R"({"p": 3})")), "mode [CONSTANT]"));
}

TEST_CASE("what the engine adds to every step cannot be an output") {
  CHECK(refusal({}, read(R"({"step_id": "x"})"), {true})
        == "Cannot modify param with mode [CONSTANT] for parameter [step_id]");
}

TEST_CASE("keys of a map of texts that are not reported keep their results") {
  auto map = literal(value{model::string_map{{"a", "$w"}, {"b", "1"}}});
  map.evaluated_result = value{model::string_map{{"a", "W"}, {"b", "1"}}};
  map.evaluated_time = 1;
  param_map own{{"s", map}};
  CHECK(merged(own, read(R"({"s": {"b": "2"}})", &own)).find("s")->evaluated_result
        == value{model::string_map{{"a", "W"}, {"b", "2"}}});
}

TEST_CASE("unknown outputs are refused unless new ones are allowed") {
  CHECK(contains(refusal({}, read(R"({"x": 1})")),
                 "Invalid output parameter [x], not defined in params"));
  auto out = merged({}, read(R"({"x": 1})"), {true});
  CHECK(out.find("x")->mode == param_mode::mutable_always);
  CHECK(out.find("x")->source == param_source::output_parameter);
  CHECK(out.find("x")->evaluated_result == number(1));
  CHECK(contains(refusal({}, read(R"({"a b": 1})"), {true}), "[a b]"));
  CHECK(contains(refusal({}, read(R"({"a__b": 1})"), {true}), "[a__b]"));
}

TEST_CASE("literal maps are merged key by key with their results") {
  auto map = literal(value{param_map{{"a", literal(text("$x"))}, {"b", literal(number(2))}}});
  map.evaluated_result = value{model::value_map{{"a", text("1")}, {"b", number(2)}}};
  map.evaluated_time = 1;
  param_map own{{"m", map}, {"s", evaluated(value{model::string_map{{"k", "1"}}})}};
  auto out = merged(own, read(R"({"m": {"b": 3, "c": 4}, "s": {"l": "2"}})", &own));
  CHECK(out.find("m")->evaluated_result
        == value{model::value_map{{"a", text("1")}, {"b", number(3)}, {"c", number(4)}}});
  CHECK(out.find("s")->evaluated_result == value{model::string_map{{"k", "1"}, {"l", "2"}}});
}

TEST_CASE("outputs may be called params and artifacts") {
  const param_map own{{"lr", evaluated(value{0.5})}};
  auto out = merged(own, read(R"({"params": {"lr": 0.1, "depth": 3}})"), {true});
  CHECK(out.find("lr")->evaluated_result == value{0.5});
  CHECK(out.contains("params"));
  CHECK(read(R"({"params": {}})").contains("params"));
  CHECK(read(R"({"params": {"column": {"type": "STRING"}}})").contains("params"));
  CHECK(read(R"({"artifacts": {"model": {"type": "forest"}}})").contains("artifacts"));
  CHECK(read(R"({"params": {"lr": 1}, "artifacts": {"model": {"at": "x"}}})").size() == 2);
  CHECK(read(R"({"params": {"lr": {"type": "LONG", "value": 1}}})").contains("lr"));
}

TEST_CASE("a whole number with a point is taken where a LONG is declared") {
  const param_map own{{"n", evaluated(number(3))}, {"ns", evaluated(numbers({1}))}};
  auto out = merged(own, read(R"({"n": 5.0, "ns": [1, 20000000.0]})", &own));
  CHECK(out.find("n")->evaluated_result == number(5));
  CHECK(out.find("ns")->evaluated_result == numbers({1, 20'000'000}));
  CHECK(contains(refusal(own, read(R"({"n": 5.5})", &own)), "[n]"));
  CHECK(contains(refusal(own, read(R"({"n": 1e30})", &own)), "[n]"));
}

TEST_CASE("a null is no output, unless a while would repeat its old value") {
  CHECK(read(R"({"x": null, "n": 2})").size() == 1);
  const model::value_map loop{{"x", number(1)}};
  CHECK(!outputs_from_json(R"({"x": null})", now, nullptr, {.while_values = &loop}));
}

TEST_CASE("outputs obey the limit that the operator has set") {
  const auto reported = read(R"({"t": ")" + std::string(2000, 'x') + "\"}");
  CHECK(contains(refusal({}, reported, {true, 1000}), "at most 1000"));
}
