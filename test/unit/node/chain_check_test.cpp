#include "actors/admin/backup/chain_check.hpp"

#include <doctest/doctest.h>

using namespace tutti;

namespace {

/// Three backups at the times 1000, 2000 and 3000. Each adds a segment and a blob of 1,000 bytes.
class checked_chain final : public backup::archive {
public:
  checked_chain() {
    std::string parent;
    for (const auto time : {1000, 2000, 3000}) {
      const auto rows = std::to_string(time);
      const std::string blob(1000, rows.front());
      const backup::manifest content{.name = backup::to_string({time, 1}),
                                     .parent = parent,
                                     .segments = {blobs::sha256_hex(rows)}};
      REQUIRE(backup::write_manifest(*this, content));
      files[backup::rows_key(1, content.segments[0])] = backup::pack_rows_file(rows).value();
      files[backup::blob_key(1, blobs::sha256_hex(blob))] = blob;
      for (const auto& file : files)
        fallbacks.emplace(file.first, time - 1000);
      backup::chain_files added{.set = 1};
      added.add(content);
      added.add({"wf", 1, blobs::sha256_hex(blob), 1000}, time - 1000);
      REQUIRE(!checker_.run({added}).value());
      parent = content.name;
    }
  }

  auto check(std::int64_t now, std::int64_t bytes) {
    return checker_.run({{.set = 1}, now, bytes});
  }

  std::string describe(const std::string& key) const override { return key; }

  status put(const std::string& key, std::int64_t size,
             const backup::piece_reader& source) override {
    files[key] = source(0, size).value();
    return unit{};
  }

  result<std::int64_t> size_of(const std::string& key) override {
    if (!files.contains(key))
      return error{ec::not_found, key};
    return std::int64_t{std::ssize(files[key])};
  }

  result<std::string> read(const std::string& key, std::int64_t offset,
                           std::int64_t length) override {
    if (is_down)
      return error{ec::unavailable, "injected"};
    read_bytes += length;
    return files.at(key).substr(offset, length);
  }

  status scan(const std::string& directory, const backup::name_filter& filter,
              const backup::file_visitor& visit) override {
    ++listings;
    for (const auto& [key, bytes] : files)
      if (!is_lagging && key.starts_with(directory) && key > directory + '/' + filter.after)
        visit(key.substr(directory.size() + 1), std::ssize(bytes));
    return unit{};
  }

  std::size_t concurrency() const override { return 1; }

  status erase(const std::vector<std::string>&) override { return error{ec::forbidden, "denied"}; }

  status erase_directory(const std::string&) override { return erase({}); }

  std::map<std::string, std::string> files;
  std::map<std::string, std::int64_t> fallbacks;
  std::int64_t read_bytes = 0;
  int listings = 0;
  bool is_down = false;
  bool is_lagging = false;

private:
  std::atomic<bool> stopping_{false};
  backup::chain_check checker_{*this, stopping_, 0};
};

} // namespace

TEST_CASE("a check finds each missing file without reading, and names the last intact backup") {
  for (const checked_chain intact; const auto& file : intact.fallbacks) {
    checked_chain chain;
    chain.files.erase(file.first);
    const auto damage = chain.check(1000, 0).value().value();
    CHECK(damage.message == "backup file " + file.first + " is missing");
    CHECK(damage.fallback == file.second);
    CHECK(chain.read_bytes == 0);
  }
}

TEST_CASE("checks find each changed file in turn, within their budget") {
  for (const checked_chain intact; const auto& file : intact.fallbacks) {
    checked_chain chain;
    chain.files[file.first].back() ^= 1;
    chain.listings = 0;
    std::optional<backup::chain_damage> damage;
    for (auto round = 0; round < 12 && !damage; ++round) {
      damage = chain.check(round, 600).value();
      CHECK(std::exchange(chain.read_bytes, 0) <= 600);
    }
    CHECK(damage.value().message.find(file.first) != std::string::npos);
    CHECK(damage->fallback == file.second);
    CHECK(chain.files[file.first].empty() == file.first.starts_with("sets/1/blobs"));
    CHECK(chain.listings == 0);
  }
}

TEST_CASE("an outage or an outdated listing is no damage") {
  checked_chain chain;
  chain.is_lagging = true;
  for (std::int64_t round = 0; round < 40; ++round) {
    chain.is_down = round % 3 == 0;
    const auto found = chain.check(1000 * round, 600);
    CHECK((chain.is_down ? !found : !found.value()));
  }
}
