#include "config/options/join_options.hpp"
#include "config/options/node_options.hpp"

#include <doctest/doctest.h>

#include <fmt/format.h>

using namespace tutti;

namespace {

std::string join_arguments(const config::node_options& member) {
  return fmt::format("{}", fmt::join(config::join_options_of(member, "/srv").arguments, " "));
}

} // namespace

TEST_CASE("a new member gets the policy of a member, but not its identity or capacity") {
  config::node_options member;
  member.data = "/data";
  member.listen = "10.0.0.1:7070";
  member.zone = "a";
  member.process_slots = 0;
  CHECK(join_arguments(member).empty());
  member.run_retention_ms = 86'400'000;
  member.sandbox_network = false;
  member.executor_listen = "10.0.0.1:7072";
  member.blob_store = "blobs";
  CHECK(join_arguments(member)
        == "--run-retention 1d --sandbox-network=false --executor-listen HOST:7072 --blob-store "
           "/srv/blobs");
}

TEST_CASE("the options for a new member name key files, and contain no secret") {
  config::node_options member;
  member.token = "secret";
  member.secret_key_file = "/etc/key";
  member.s3_endpoint = "https://ana:secret@s3.example.com";
  CHECK(join_arguments(member) == "--secret-key-file /etc/key --s3-endpoint URL");
  CHECK(
    config::join_options_of(member, "/srv").notes
    == std::vector<std::string>{"Copy the file /etc/key (--secret-key-file).",
                                "Fill in the URL of --s3-endpoint, which may contain a password."});
}

TEST_CASE("the notes for a new member name each file of the S3 locations once") {
  config::node_options member;
  member.blob_store = "s3://a?credentials-file=/keys";
  member.backup_to = "s3://b?credentials-file=/keys&ca-file=/ca";
  const auto notes = config::join_options_of(member, "/srv").notes;
  CHECK(notes.at(0) == "Copy the file /keys (for s3://a).");
  CHECK(notes.at(1) == "Copy the file /ca (for s3://b).");
}
