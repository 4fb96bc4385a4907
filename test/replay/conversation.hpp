#pragma once

#include <boost/json.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Recorded conversations with the original server, sent again to a node of ours. The rules are
/// those of the tool that came with the recordings: waits are kept, identifiers that the server
/// made are mapped from the recorded to the live ones, and what is volatile does not count.
namespace tutti::replay {

namespace json = boost::json;

struct live_answer {
  unsigned status = 0;
  json::value body; ///< null if there was none; a string if it was no JSON
};

/// Sends one request to the server under test.
using sender = std::function<live_answer(const std::string& method, const std::string& path,
                                         const json::object& headers, const std::string& body)>;

struct exchange {
  json::object request;
  json::object recorded;
};

/// The folder of a conversation, line by line.
std::vector<exchange> read_conversation(const std::string& folder);

struct difference {
  std::int64_t seq = 0;
  std::string place; ///< `.params.a`, or `HTTP status`
  std::string recorded;
  std::string live;
};

/// Requests that get their recorded answers only while a timer runs that the first of them starts.
struct time_window {
  std::int64_t first_seq = 0;
  std::int64_t last_seq = 0;
  std::chrono::seconds length{};
};

struct replay_rules {
  sender send;
  /// Returns when the server has done all that waits for no timer.
  std::function<void()> settle;
  std::function<bool(const difference&)> excused;
  std::optional<time_window> window{};
};

struct replay_outcome {
  std::vector<difference> differences;
  /// The machine stood still for longer than the window: what came from there on was not compared.
  bool too_late = false;
};

/// Replays all of it. The server settles after each change and each wait, so that its speed does
/// not matter. What comes by a timer is waited for: a read is asked again for a while as long as
/// something differs that is not excused, and so is a conflict behind a recorded wait.
replay_outcome replay(const std::vector<exchange>& conversation, const replay_rules& rules);

/// Compares two answers; the order of members counts.
void compare(const json::value& recorded, const json::value& live, const std::string& place,
             const std::function<void(std::string place, std::string a, std::string b)>& found);

} // namespace tutti::replay
