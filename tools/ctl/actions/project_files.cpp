#include "tools/ctl/actions/project_files.hpp"

#include "runtime/model/json.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/api/blobs.hpp"

#include <map>
#include <sstream>

// sdk/python/src/tutti/_files/state.py describes the output `tutti_files`.
namespace tutti::ctl {

namespace {

constexpr std::int64_t file_changes_max_bytes = std::int64_t{64} << 20U;

std::string latest_files_state(const json_value& outputs) {
  std::string state;
  if (const auto* steps = outputs.if_object())
    for (const auto& step : *steps) {
      const auto output = text_of(step.value(), "tutti_files");
      if (output.find('|') != std::string::npos)
        state.clear();
      state += output;
    }
  return state;
}

std::string instance_blob_target(const json_value& blob) {
  return instance_path(text_of(blob, "workflow_id"), number_of(blob, "instance_id")) + "/blobs/"
         + client::percent_encode(text_of(blob, "sha256"));
}

/// Empty for an item that names no blob.
result<boost::json::object> read_file_changes(const server_link& link, const std::string& item) {
  const auto blob = model::parse_text(item.substr(item.find(' ') + 1));
  if (!blob || text_of(*blob, "sha256").empty())
    return boost::json::object{};
  std::ostringstream content;
  if (const auto size = number_of(*blob, "size"); size <= file_changes_max_bytes)
    TUTTI_TRY(
      download_blob(link, instance_blob_target(*blob), size, text_of(*blob, "sha256"), content));
  const auto changes = model::parse_text(content.str());
  if (!changes || !changes->is_object())
    return error{ec::corrupt, "the output tutti_files names no list of files; specify a STEP"};
  return changes->get_object();
}

} // namespace

result<boost::json::array> project_files_of_run(const server_link& link,
                                                const std::string& run_target) {
  const auto response = TUTTI_TRY(link.get(run_target + "/outputs"));
  std::map<std::string, json_value> blobs;
  std::istringstream items{latest_files_state(member(response, "outputs"))};
  for (std::string item; std::getline(items, item, ';');) {
    const auto changes = TUTTI_TRY(read_file_changes(link, item));
    for (const auto& change : changes)
      if (text_of(change.value(), "kind") != "read")
        blobs[std::string{change.key()}] = member(change.value(), "blob");
  }
  boost::json::array files;
  for (const auto& [name, blob] : blobs)
    if (blob.is_object())
      files.emplace_back(boost::json::object{{"name", name},
                                             {"kind", "project"},
                                             {"size", number_of(blob, "size")},
                                             {"sha256", text_of(blob, "sha256")},
                                             {"url", instance_blob_target(blob)}});
  return files;
}

} // namespace tutti::ctl
