#include "config/options/values.hpp"
#include "tools/ctl/pages.hpp"
#include "tools/ctl/verb.hpp"

#include <cstdint>
#include <limits>

namespace tutti::ctl {

namespace {

const std::string permits_path = "/api/v3/tag-permits";

exit_code list_tags(const invocation& call) {
  const auto number = call.given.has("number") ? call.given.text("number") : std::string{"50"};
  auto target = permits_path + "?first=" + client::percent_encode(number);
  if (call.given.has("after"))
    target += "&cursor=" + client::percent_encode(call.given.text("after"));
  const auto answer = call.link().get(target);
  if (!answer)
    return report(call, answer.error());
  print(call, *answer, permits_page(*answer, call.how));
  return exit_code::ok;
}

exit_code show_tag(const invocation& call, const std::string& path) {
  const auto answer = call.link().get(path);
  if (!answer)
    return report(call, answer.error(), "tutti permits");
  print(call, *answer, permit_page(*answer, call.how));
  return exit_code::ok;
}

/// The server says nothing: what is shown is how it is now.
exit_code set_limit(const invocation& call, const std::string& tag, const std::string& path) {
  const auto limit = config::read_integer(call.given.words[1],
                                          {0, std::numeric_limits<std::int32_t>::max()});
  if (!limit)
    return report_usage(call.err(), "permits", call.given.words[1] + ": " + limit.error().message);
  const boost::json::object body{{"tag", boost::json::string_view{tag}}, {"max_allowed", *limit}};
  const auto done = call.link().send("POST", permits_path, boost::json::serialize(body),
                                     "application/json");
  return done ? show_tag(call, path) : report(call, done.error(), "tutti permits");
}

exit_code remove_limit(const invocation& call, const std::string& tag, const std::string& path) {
  const auto done = call.link().send("DELETE", path);
  if (!done)
    return report(call, done.error(), "tutti permits");
  print(call, *done, "Tag " + one_line(tag) + " has no limit of its own any more\n");
  return exit_code::ok;
}

} // namespace

exit_code permits_verb(const invocation& call) {
  const auto& words = call.given.words;
  const bool removes = call.given.has("remove");
  if (removes && words.size() != 1)
    return report_usage(call.err(), "permits", "--remove needs TAG, and nothing else");
  if (words.empty())
    return list_tags(call);
  const auto path = permits_path + "?tag=" + client::percent_encode(words.front());
  if (removes)
    return remove_limit(call, words.front(), path);
  return words.size() == 1 ? show_tag(call, path) : set_limit(call, words.front(), path);
}

} // namespace tutti::ctl
