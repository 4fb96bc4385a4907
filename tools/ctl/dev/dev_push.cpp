#include "tools/ctl/dev/dev_push.hpp"

#include "actors/http/utf8.hpp"
#include "tools/ctl/dev/dev_project.hpp"
#include "tools/ctl/dev/dev_python.hpp"
#include "tools/ctl/dev/loose_files.hpp"
#include "tools/ctl/dev/notices.hpp"
#include "tools/ctl/project/directory_scan.hpp"
#include "tools/ctl/project/enclosing_project.hpp"
#include "tools/ctl/python_export.hpp"

// One push of `tutti dev`, which runs in a child process. A project is deployed, and other
// directories are pushed file by file. Errors are printed each time, and other messages only when
// they change. The outcome is written to the push file, where other commands read it, and the
// errors also go to the server.
namespace tutti::ctl {

namespace {

push_state push_saved_files(invocation& call, const dev_directory& directory,
                            const push_state& before) {
  if (!is_project_directory(".")) {
    call.given.flags["allow-breaking"] = {"true"};
    store_local_secrets(call, "./file", call.server);
    return push_loose_files(call, directory, before);
  }
  const auto environment = project_around("./file") ? open_dev_environment(call, directory.root)
                                                    : before.environment;
  push_state state{.environment = before.environment};
  if (environment) {
    export_variable("TUTTI_ENV", call.environment = *environment);
    store_local_secrets(call, "./file", call.server);
    call.given.flags = {{"allow-breaking", {"true"}}};
    state = deploy_dev_project(call, directory);
  } else {
    state.fail_all(call, environment.error().message);
  }
  state.keep_unpushed(before);
  return state;
}

/// Python has printed why it could not load a file. That is the last message about the file.
std::string python_error_of(const std::filesystem::path& root, const std::string& file,
                            const std::vector<std::string>& messages) {
  std::string found;
  for (const auto& message : messages)
    if (message.find((root / file).native()) != std::string::npos
        || message.starts_with(file + ":"))
      found = http::header_text(message); // JSON must be UTF-8.
  return found.empty() ? file + ": error: cannot load the file; see the output of 'tutti dev'\n"
                       : found;
}

} // namespace

status push_dev_directory(invocation call, const dev_directory& directory) {
  const auto server = read_dev_file(directory.server_file());
  const auto before = push_state::read(directory);
  if (::chdir(directory.root.c_str()) != 0)
    return error{ec::io, "cannot enter " + directory.root.string()};
  use_dev_python(call.around, {text_of(server, "python"), text_of(server, "sdk")});
  // The SDK then lists the files that it cannot load, and exports the others.
  export_variable("TUTTI_EXPORT_FAILURES", directory.failures_file());
  ::unlink(directory.failures_file().c_str());
  notice_filter notices{call, directory.notices_file()};
  auto state = push_saved_files(call, directory, before);
  std::string all_errors;
  for (auto& entry : state.errors) {
    if (entry.value() == "")
      entry.value() = python_error_of(directory.root, entry.key(), notices.messages());
    all_errors += entry.value().as_string();
  }
  notices.print_new(all_errors);
  if (!state.errors.empty())
    call.err() << "tutti: could not push " << state.failed_files() << "; waiting for a change\n";
  else if (!before.errors.empty())
    call.out() << "all errors are fixed\n";
  return state.store(call, directory);
}

} // namespace tutti::ctl
