#include "runtime/engine/rows/template_history.hpp"

#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rows/tables.hpp"

#include <limits>

namespace tutti::engine {

std::string template_history_prefix(std::string_view job_type) {
  return rows::key_builder{rows::table_named("template_history")}.text(job_type).key;
}

std::string template_revision_key(std::string_view job_type, std::string_view version,
                                  std::int64_t revision) {
  rows::key_builder builder{rows::table_named("template_history")};
  return builder.text(job_type).text(version).number(revision).key;
}

result<std::vector<model::job_template>> read_template_history(const row_reader& reader,
                                                               std::string_view job_type,
                                                               std::string_view version) {
  std::vector<model::job_template> history;
  const auto add = [&](std::string_view, model::job_template&& revision) {
    history.push_back(std::move(revision));
    return true;
  };
  TUTTI_TRY(scan_rows_back<model::job_template>(
    reader, template_revision_key(job_type, version, 0),
    template_revision_key(job_type, version, std::numeric_limits<std::int64_t>::max()), add));
  if (!history.empty())
    return history;
  auto old
    = TUTTI_TRY(read_row<model::job_template>(reader, rows::job_template(job_type, version)));
  if (old)
    history.emplace_back(std::move(*old)).revision = 1;
  return history;
}

} // namespace tutti::engine
