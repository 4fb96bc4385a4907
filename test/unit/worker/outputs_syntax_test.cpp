#include "actors/executors/process/outputs.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace tutti::worker {

TEST_CASE("outputs that are not JSON are rejected with the place and the cause") {
  const std::pair<std::string, std::string> cases[]
    = {{"\n{\"a\": 1,\n}", "line 3, column 1: syntax error; leave out the trailing comma"},
       {"{'a': 1}", "line 1, column 2: syntax error; JSON takes straight double quotes"},
       {"a=1\n", "instead of name=value"},
       {"{\"city\": \"K\xF6ln\"}", "not UTF-8"},
       {"{\"a\": True}", "json.dump"},
       {"{a: 1}", "need double quotes"},
       {"{\"a\": }", "the value is missing"},
       {"{\"a\": 1}\n{\"b\": 2}", "line 2, column 1: extra data; another object"}};
  for (const auto& [text, part] : cases) {
    const auto message = merge_outputs(text, {}).error;
    CHECK_MESSAGE(message.find(part) != std::string::npos, message);
  }
}

} // namespace tutti::worker
