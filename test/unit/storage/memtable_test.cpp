// The partitioned memtable inside RocksDB, compared with a std::map.

#include "storage/rocks/partitioned_memtable.hpp"
#include "test/unit/storage/store_forms.hpp"

#include <doctest/doctest.h>
#include <rocksdb/db.h>
#include <rocksdb/snapshot.h>

#include <atomic>
#include <list>
#include <map>
#include <random>
#include <thread>

using namespace tutti::storage;

namespace {

using plain_table = std::map<std::string, std::string>;

struct memtable_db {
  memtable_db() {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.allow_concurrent_memtable_write = false;
    options.memtable_factory = make_partitioned_memtable_factory();
    rocksdb::DB* opened = nullptr;
    REQUIRE(rocksdb::DB::Open(options, directory.path, &opened).ok());
    db.reset(opened);
    unlogged.disableWAL = true;
  }

  tutti::storage::test::scratch_folder directory;
  std::unique_ptr<rocksdb::DB> db;
  rocksdb::WriteOptions unlogged;
};

/// Keys that are empty, shorter than a partition's prefix, equal to its padding, or very long.
std::string random_memtable_key(std::mt19937& random) {
  constexpr std::string_view alphabet{"\0a\xff", 3};
  std::string key(random() % 8, '\0');
  for (auto left = random() % 6; left > 0; --left)
    key += alphabet[random() % alphabet.size()];
  if (random() % 20 == 0)
    key.append(random() % 20 == 0 ? 20'000 : 100 + random() % 30, 'x');
  return key;
}

void compare_walk(rocksdb::Iterator& cursor, const plain_table& rows,
                  plain_table::const_iterator expected, std::mt19937& random) {
  for (auto step = 0; step < 8; ++step) {
    REQUIRE(cursor.Valid() == (expected != rows.end()));
    if (!cursor.Valid())
      return;
    REQUIRE(cursor.key().ToString() == expected->first);
    REQUIRE(cursor.value().ToString() == expected->second);
    if (random() % 2 == 0) {
      cursor.Next();
      ++expected;
    } else {
      cursor.Prev();
      expected = expected == rows.begin() ? rows.end() : std::prev(expected);
    }
  }
}

void compare_reads(rocksdb::DB& db, const rocksdb::Snapshot* snapshot, const plain_table& rows,
                   std::mt19937& random) {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  const std::unique_ptr<rocksdb::Iterator> cursor{db.NewIterator(options)};
  const auto before = [&](auto at) { return at == rows.begin() ? rows.end() : std::prev(at); };
  cursor->SeekToFirst();
  compare_walk(*cursor, rows, rows.begin(), random);
  cursor->SeekToLast();
  compare_walk(*cursor, rows, before(rows.end()), random);
  for (auto read = 0; read < 100; ++read) {
    const auto key = random_memtable_key(random);
    std::string value;
    REQUIRE(db.Get(options, key, &value).ok() == rows.contains(key));
    REQUIRE(value == (rows.contains(key) ? rows.at(key) : ""));
    cursor->Seek(key);
    compare_walk(*cursor, rows, rows.lower_bound(key), random);
    cursor->SeekForPrev(key);
    compare_walk(*cursor, rows, before(rows.upper_bound(key)), random);
  }
}

} // namespace

TEST_CASE("the memtable reads like a map at every snapshot, also after its flush") {
  std::mt19937 random{1};
  const memtable_db store;
  auto& db = *store.db;
  plain_table rows;
  std::list<std::pair<rocksdb::ManagedSnapshot, plain_table>> history;
  for (auto writes = 1; writes < 5000; writes *= 2) {
    compare_reads(db, nullptr, rows, random);
    for (auto write = 0; write < writes; ++write) {
      const auto key = random_memtable_key(random);
      if (random() % 4 == 0) {
        rows.erase(key);
        REQUIRE(db.Delete(store.unlogged, key).ok());
      } else {
        rows[key] = std::to_string(random());
        REQUIRE(db.Put(store.unlogged, key, rows[key]).ok());
      }
    }
    history.emplace_back(&db, rows);
  }
  for (auto pass = 0; pass < 2; ++pass) {
    for (auto& [frozen, expected] : history)
      compare_reads(db, frozen.snapshot(), expected, random);
    REQUIRE(db.Flush({}).ok());
  }
}

TEST_CASE("the memtable counts the entries of a range") {
  const memtable_db store;
  for (auto number = 100; number < 1000; ++number)
    REQUIRE(store.db->Put(store.unlogged, "prefix" + std::to_string(number), "").ok());
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  store.db->GetApproximateMemTableStats({"prefix250", "prefix777"}, &count, &bytes);
  CHECK(count == 527);
}

TEST_CASE("a reader of the memtable finds every finished write while the next ones are inserted") {
  constexpr auto total = 50'000;
  // Each key is inserted right before the last one, and every tenth starts a partition.
  const auto key_of = [](int number) { return std::to_string(99'999'999 - number); };
  const memtable_db store;
  auto& db = *store.db;
  for (const auto number : {0, total})
    REQUIRE(db.Put(store.unlogged, key_of(number), "").ok());
  std::atomic<int> written{0};
  const std::jthread writer{[&] {
    for (auto number = 1; number <= total; written = number++)
      CHECK(db.Put(store.unlogged, key_of(number), "").ok());
  }};
  for (auto number = 0; number < total; number = written) {
    const auto key = key_of(number);
    std::string value;
    REQUIRE(db.Get({}, key, &value).ok());
    const std::unique_ptr<rocksdb::Iterator> cursor{db.NewIterator({})};
    cursor->SeekForPrev(key);
    REQUIRE((cursor->Valid() && cursor->key() == key));
    cursor->Prev();
    REQUIRE((cursor->Valid() && cursor->key().ToString() < key));
  }
}
