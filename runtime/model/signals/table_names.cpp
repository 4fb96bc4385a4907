#include "runtime/model/signals/table_names.hpp"

#include "runtime/base/text.hpp"
#include "runtime/model/environments/names.hpp"

namespace tutti::model {

bool is_table_signal(std::string_view name) {
  return plain_name(name).starts_with(table_signal_prefix)
         && name.find('/') != std::string_view::npos;
}

std::string connection_of_table(std::string_view name) {
  if (!is_table_signal(name))
    return {};
  const auto path = plain_name(name).substr(table_signal_prefix.size());
  return name_used_by(name, path.substr(0, path.rfind('/')));
}

std::string canonical_signal_name(std::string_view name) {
  if (!is_table_signal(name) || name.find('$') != std::string_view::npos)
    return std::string{name};
  const auto start = name.rfind('/') + 1;
  auto table = lower(name.substr(start));
  std::erase_if(table, [](char c) { return c == '"' || c == '`' || c == '[' || c == ']'; });
  for (const std::string_view schema : {"public.", "main.", "dbo."})
    if (table.starts_with(schema) && table.rfind('.') + 1 == schema.size())
      table.erase(0, schema.size());
  return std::string{name.substr(0, start)} + table;
}

} // namespace tutti::model
