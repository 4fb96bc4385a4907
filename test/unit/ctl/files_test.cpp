#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"
#include "tools/ctl/api/blobs.hpp"

#include <filesystem>

using namespace tutti;
using namespace tutti::ctl;

namespace {

/// Downloads a file with that name, whose digest is that of `{}`. Returns whether any file exists
/// afterwards.
bool download_leaves_a_file(const std::string& name, const std::string& body, exit_code expected) {
  fake_server server;
  server.answer(
    "GET /api/v3/workflows/wf/instances/3/runs/latest/files", 200,
    R"({"files":[{"step_id":"a","kind":"output","size":2,"url":"/blob","name":")" + name
      + R"(","sha256":"44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a"}]})");
  for (const std::string view : {"outputs", "progress"})
    server.answer("GET /api/v3/workflows/wf/instances/3/runs/latest/" + view, 200, "{}");
  server.answer("GET /blob", 200, body);
  const std::filesystem::path root = "ctl-files-" + std::to_string(::getpid());
  std::filesystem::create_directories(root);
  shell sh;
  CHECK(sh.run({"run", "files", "wf", "3", "-d", (root / "out").string(), "-s", server.url()})
        == expected);
  auto found = false;
  for (const auto& entry : std::filesystem::recursive_directory_iterator{root})
    found = found || entry.is_regular_file();
  std::filesystem::remove_all(root);
  return found;
}

} // namespace

TEST_CASE("a download saves only a complete, unchanged file inside its directory") {
  CHECK(download_leaves_a_file("b/c.json", "{}", exit_code::ok));
  CHECK_FALSE(download_leaves_a_file("c.json", "[]", exit_code::server_error));
  CHECK_FALSE(download_leaves_a_file("c.json", "{", exit_code::server_error));
  CHECK_FALSE(download_leaves_a_file("../../c.json", "{}", exit_code::server_error));
}

TEST_CASE("an upload continues where the server says, and gives up if it never advances") {
  const std::string put = "PUT /api/v3/workflows/wf/blobs/d";
  fake_server server;
  server.answer(put, 202, R"({"complete":false,"offset":0})");
  server.answer(put, 202, R"({"complete":false,"offset":2})");
  server.answer(put, 200, R"({"complete":true})");
  CHECK(upload_blob({server.url(), "ann"}, "/api/v3/workflows/wf", "d", "abc").has_value());
  CHECK(server.last(put).body == "c");
  fake_server forgetful;
  forgetful.answer(put, 202, R"({"complete":false,"offset":0})");
  CHECK_FALSE(
    upload_blob({forgetful.url(), "ann"}, "/api/v3/workflows/wf", "d", "abc").has_value());
}
