#pragma once

#include "actors/admin/backup/backup_reader.hpp"
#include "tools/ctl/invocation.hpp"

/// What the commands `backup`, `restore`, `recover` and `verify` share.
namespace tutti::ctl {

/// A path as an absolute one, for the server; a URL as it is.
std::string absolute_location(const std::string& location);

/// Starts a backup or verification on the server, and returns the task when it has finished.
result<json_value> run_backup_task(const invocation& call, const std::string& target);

/// Appends the flags that `open_backup_location` reads.
std::vector<flag> with_s3_flags(std::vector<flag> flags);

/// Opens a location in this process.
result<std::shared_ptr<backup::archive>> open_backup_location(const invocation& call,
                                                              const std::string& location);

/// The backup that `--at` selects, or the newest.
result<backup::backup_name> select_backup(const invocation& call, backup::archive& source);

boost::json::object backup_contents_json(const backup::backup_contents& contents);

/// A line about blobs that the backup lacks; empty if there are none.
std::string missing_blobs_text(std::int64_t count);

/// How to put a restored data directory into service.
std::string resume_instructions(const std::string& data);

/// Reports a failure of local files as a rejection, because no server is involved.
exit_code report_file_error(const invocation& call, error failure);

} // namespace tutti::ctl
