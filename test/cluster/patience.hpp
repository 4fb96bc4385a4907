#pragma once

#include "test/support/running_node.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <thread>

namespace tutti::test {

/// Until it is so; false if that takes more than a minute.
inline bool comes_true(const std::function<bool()>& condition) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{60};
  while (!condition()) {
    if (std::chrono::steady_clock::now() > until)
      return false;
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
  return true;
}

/// Asks one node of a cluster as a client does: again while it says 503. A node that stands still
/// for a second loses its shards to others, so that may be the answer at any moment.
inline running_node::answer insist(running_node& node, const std::string& method,
                                   const std::string& path, const std::string& body = {},
                                   const std::string& content_type = "application/json") {
  running_node::answer got;
  comes_true([&] {
    got = node.call(method, path, body, content_type);
    return got.status != 503;
  });
  return got;
}

inline running_node::answer insist_on_push(running_node& node, const std::string& yaml) {
  return insist(node, "POST", "/api/v3/workflows/yaml", yaml, "application/yaml");
}

/// Whether a start that was sent again has found the instance of its first time. A node that had to
/// ask a second leader cannot know who asked before, and answers as it did then.
inline bool has_found(const running_node::answer& again, std::uint64_t instance) {
  return again.body.at("status") == "DUPLICATED"
         || again.body.at("workflow_instance_id").to_number<std::uint64_t>() == instance;
}

} // namespace tutti::test
