#include "runtime/engine/permit/rows.hpp"
#include "runtime/engine/permit/state.hpp"
#include "runtime/engine/share/project_limits.hpp"
#include "runtime/engine/views/rows.hpp"
#include "runtime/model/json.hpp"

/// Tag permits, and who waits for them (spec 05 §7).
namespace tutti::engine::views {

namespace {

/// Steps that are named as holders of a tag.
constexpr std::size_t holders_told_max = 3;
/// Steps in a line that are counted, at the price of a row each.
constexpr std::int64_t ahead_told_max = 1000;

const row_reader& reader_of(const shard_reader& from) {
  return from.of(permits_entity());
}

std::string steps(std::int64_t n, std::string_view one, std::string_view many) {
  return std::to_string(n) + " " + std::string{n == 1 ? one : many};
}

/// `[wf][1][1][a], [wf][2][1][a] and 3 more`.
/// Names only the holders that the caller may view.
result<std::string> holders_text(const shard_reader& from, const std::string& tag,
                                 std::int64_t used) {
  std::vector<entity_id> holders;
  auto [begin, end] = rows::tag_places(tag, true);
  auto ok = reader_of(from).scan(begin, end, [&](std::string_view, std::string_view value) {
    if (auto who = model::decode<attempt_name>(value))
      holders.push_back(std::move(who->step));
    return holders.size() < holders_told_max;
  });
  if (!ok)
    return ok.error();
  std::string out;
  // `used` counts permits, and a holder may have several.
  auto more = holders.size() < holders_told_max ? std::ssize(holders) : used;
  for (const auto& step : holders)
    if (!from.visible || from.visible(access::resource::workflow, step.workflow_id)) {
      out += (out.empty() ? "" : ", ") + to_string(step);
      --more;
    }
  return more > 0 && !out.empty() ? out + " and " + std::to_string(more) + " more" : out;
}

result<std::string> ahead_text(const row_reader& reader, const tag_request& wish) {
  std::int64_t ahead = 0;
  auto ok = reader.scan(rows::tag_places(wish.missing, false).first,
                        rows::tag_place(wish.missing, false, wish.number),
                        [&](auto, auto) { return ++ahead < ahead_told_max; });
  if (!ok)
    return ok.error();
  if (ahead == 0)
    return std::string{"this step is next"};
  return (ahead == ahead_told_max ? "at least " : "")
         + steps(ahead, "step is ahead in the queue", "steps are ahead in the queue");
}

/// For a queue with several priorities or owners, in which a step has no fixed position.
std::string turns_text(const fair_shares& shares, const job_share& own) {
  std::int64_t higher = 0;
  std::int64_t owners = 0;
  for (const auto& account : shares.accounts) {
    higher += account.priority > own.priority ? account.waiting : 0;
    if (account.priority == own.priority && account.owner != own.owner && account.waiting > 0)
      ++owners;
  }
  auto out = "this step has priority " + std::to_string(own.priority);
  if (higher > 0)
    out += "; " + steps(higher, "step has", "steps have") + " a higher priority";
  if (owners > 0)
    out += "; its owner takes turns with " + steps(owners, "other owner", "other owners");
  return out;
}

json::object tag_json(std::string_view tag, const tag_use& x) {
  json::object out{{"tag", text(tag)}};
  if (auto limit = x.limit())
    out["max_allowed"] = *limit;
  out["running"] = x.used;
  out["waiting"] = x.waiting;
  return out;
}

} // namespace

json_result tag_permit(const shard_reader& from, const std::string& tag) {
  auto row = read_row<model::tag_permit>(reader_of(from), rows::tag_permit(tag));
  if (!row)
    return row.error();
  if (!*row)
    return error{ec::not_found, "No tag permit found for tag " + tag};
  return model::to_json(**row);
}

json_result tags_in_use(const shard_reader& from, std::int64_t first, const std::string& cursor,
                        const std::string& project) {
  json::array elements;
  auto more = false;
  std::optional<error> broken;
  auto [begin, end] = rows::table('u');
  if (!project.empty()) {
    // Its prefixes end with '.' and '/', which directly precede '0'.
    begin = rows::tag_use(project + '.');
    end = rows::tag_use(project + '0');
  }
  // Keys end with a zero byte: the next one is behind it.
  if (!cursor.empty())
    begin = std::clamp(rows::tag_use(cursor) + '\0', begin, end);
  auto ok = reader_of(from).scan(begin, end, [&](std::string_view key, std::string_view value) {
    more = static_cast<std::int64_t>(elements.size()) == first;
    auto use = model::decode<tag_use>(value);
    if (!use)
      broken = use.error();
    else if (!more)
      elements.push_back(tag_json(rows::first_text(key), *use));
    return !more && !broken;
  });
  if (!ok)
    return ok.error();
  if (broken)
    return *broken;
  json::object info{{"end_cursor", nullptr}, {"has_next_page", more}};
  if (!elements.empty())
    info["end_cursor"] = elements.back().as_object()["tag"];
  return json::value(
    json::object{{"page_info", std::move(info)}, {"elements", std::move(elements)}});
}

std::string permits_text(const shard_reader& from, const entity_id& step, std::int64_t attempt,
                         std::string* summary) {
  auto& reader = reader_of(from);
  auto wish = read_row<tag_request>(reader, rows::tag_request({step, attempt}));
  if (!wish)
    return wish.error().message;
  if (!*wish)
    return "requesting permits for its tags";
  if ((*wish)->held)
    return "permits acquired; about to start";
  auto& tag = (*wish)->missing;
  auto use = read_row<tag_use>(reader, rows::tag_use(tag));
  auto holders = use && *use ? holders_text(from, tag, (*use)->used) : result<std::string>{""};
  const auto ahead = use && *use && takes_turns(**use, **wish)
                       ? result<std::string>{turns_text((*use)->shares, *(*wish)->share)}
                       : ahead_text(reader, **wish);
  if (!use || !holders || !ahead)
    return "waiting for a permit for tag [" + tag + "]";
  auto limit = *use ? (*use)->limit().value_or(0) : 0;
  auto out = "at most " + steps(limit, "step", "steps") + " with tag [" + tag
             + "] may run at a time";
  if (tag.starts_with(project_tag_prefix))
    out = pool_text(tag.substr(project_tag_prefix.size())) + " may run at most "
          + steps(limit, "step", "steps") + " at a time (max_slots)";
  if ((*wish)->weight(tag) > 1 || (*use && (*use)->heavy_waiting > 0))
    out = "tag [" + tag + "] has " + steps(limit, "permit", "permits") + ", and this step needs "
          + std::to_string((*wish)->weight(tag));
  if (summary)
    *summary = out;
  if (!holders->empty())
    out += "; held by " + *holders;
  if (*use && (*use)->reserved_for && (*use)->reserved_for->step != step)
    out += "; one permit is reserved for an overdue step that also needs another tag";
  return out + "; " + *ahead;
}

} // namespace tutti::engine::views
