#pragma once

#include "actors/http/need.hpp"
#include "actors/http/message.hpp"
#include "actors/http/server.hpp"

#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace tutti::http {

/// What `Content-Type` a route demands.
enum class body_kind {
  any,
  json,
  yaml,
};

struct route {
  std::string method;
  /// Literal segments and placeholders, such as `/api/v3/workflows/{workflowId}/overview`.
  std::string pattern;
  handler serve;
  body_kind body = body_kind::any;
  /// The header `user` must be there.
  bool needs_user = false;
  /// What the answers are, for the check of `Accept`. Empty: no check.
  std::string produces = "application/json";
  /// Set by `route_table::add`.
  need needs{};
};

/// Finds the route of a request, or the answer to a request that has none. A literal segment
/// wins over a placeholder, the one further left first. `HEAD` is served by `GET` routes.
/// Filled before it is used, then shared by all threads.
class route_table {
public:
  /// @pre the pattern starts with `/`, and no other route has its method and shape
  void add(need needs, route one);

  /// Lets `wrap` replace the handlers of the routes that have been added.
  void wrap_handlers(const std::function<handler(const route&)>& wrap);

  /// Fills `path_vars` if there is a route. The route lives as long as the table.
  std::variant<const route*, response> find(request& asked) const;

  /// All routes, ordered by pattern and method.
  std::vector<const route*> all() const;

private:
  struct entry {
    route what;
    std::vector<std::string> segments;
    /// One character for each segment, `0` for a literal and `1` for a placeholder: the
    /// smaller text is the better match.
    std::string shape;
  };

  /// By number of segments.
  std::vector<std::vector<entry>> by_size_;
};

/// True if the value of `Accept` allows the media type.
bool accepts(std::string_view accept, std::string_view media_type);

/// True if the value of `Accept` names `application/problem+json` itself, not by a wildcard.
bool asks_for_problems(std::string_view accept);

} // namespace tutti::http
