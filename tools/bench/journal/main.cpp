#include "actors/shard/journal/node_groups.hpp"
#include "storage/rocks/rocks_store.hpp"

#include <cxxopts.hpp>

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iomanip>
#include <iostream>
#include <stdexcept>
#include <string>
#include <vector>

/// What consensus costs a node that is alone: the same batches of rows, synced, written straight to
/// the journal and through the Raft groups of the node. Both go to one store, in turn and with the
/// first move by turns, to shards that lie between one another: whatever the disk, its tables and
/// caches do meets both.
namespace {

using namespace tutti;

struct load {
  std::size_t shards = 16; ///< with a batch in each round
  std::size_t rows = 8;    ///< in a batch
  std::size_t bytes = 120; ///< in a row
};

struct cost {
  double wall_us = 0;
  double processor_us = 0;
};

void must(const status& how) {
  if (!how)
    throw std::runtime_error(how.error().message);
}

/// The same keys come again, as they do when steps change their state.
std::vector<storage::row_op> make_rows(const load& what, std::uint64_t round) {
  constexpr std::uint64_t keys = 2000;
  std::vector<storage::row_op> out;
  for (std::size_t i = 0; i < what.rows; ++i)
    out.push_back(storage::put_row("row/" + std::to_string((round * what.rows + i) % keys),
                                   std::string(what.bytes, static_cast<char>('a' + round % 26))));
  return out;
}

/// Writes as if there were nobody to agree with.
class journal_alone {
public:
  explicit journal_alone(storage::node_store& store) : store_(store) {}

  void write(const load& what, std::uint64_t round) {
    std::vector<storage::shard_write> parts(what.shards);
    ++index_;
    for (std::size_t i = 0; i < what.shards; ++i) {
      parts[i].shard = static_cast<storage::shard_id>(2 * i);
      parts[i].apply = make_rows(what, round);
      parts[i].applied = parts[i].truncate_prefix_to = index_;
      parts[i].applied_term = 1;
    }
    must(store_.write(parts, true));
  }

private:
  storage::node_store& store_;
  storage::log_index index_ = 0;
};

/// The way of a node: proposals, a round, and the word that they are committed.
class journal_by_raft : public actors::group_listener {
public:
  journal_by_raft(std::shared_ptr<storage::node_store> store, const load& what)
    : store_(std::move(store)),
      terms_(what.shards),
      groups_(store_, {}, *this) {
    for (std::size_t i = 0; i < what.shards; ++i)
      groups_.join(shard(i));
    run();
    if (std::count(terms_.begin(), terms_.end(), 0) > 0)
      throw std::runtime_error("a group has no leader");
  }

  void write(const load& what, std::uint64_t round) {
    ++batch_;
    committed_ = 0;
    for (std::size_t i = 0; i < what.shards; ++i)
      groups_.propose({terms_[i], batch_, shard(i), make_rows(what, round)});
    run();
    if (committed_ != what.shards)
      throw std::runtime_error("a batch was not committed");
  }

private:
  static storage::shard_id shard(std::size_t i) {
    return static_cast<storage::shard_id>(2 * i + 1);
  }

  void run() {
    for (;;) {
      auto next = groups_.gather();
      if (!next)
        throw std::runtime_error(next.error().message);
      if (!*next)
        return;
      std::vector<storage::shard_id> refused;
      must(actors::perform(*store_, (*next)->work, refused));
      groups_.written(refused);
    }
  }

  void on_lead(storage::shard_id shard, storage::term_no term) override {
    terms_[shard / 2] = term;
  }

  void on_step_down(storage::shard_id /*shard*/, const error& why) override {
    throw std::runtime_error(why.message);
  }

  void on_committed(storage::shard_id /*shard*/, std::uint64_t /*epoch*/,
                    std::uint64_t /*batch*/) override {
    ++committed_;
  }

  void on_not_committed(storage::shard_id /*shard*/, std::uint64_t /*epoch*/,
                        std::uint64_t /*batch*/, const error& why) override {
    throw std::runtime_error(why.message);
  }

  void on_read(storage::shard_id /*shard*/, const std::string& /*context*/) override {}

  void on_mail(wire::raft_mail /*what*/) override {}

  void on_rest_word(const wire::rest_word& /*what*/) override {}

  std::shared_ptr<storage::node_store> store_;
  std::vector<storage::term_no> terms_;
  actors::node_groups groups_;
  std::uint64_t batch_ = 0;
  std::size_t committed_ = 0;
};

double processor_us() {
  rusage used{};
  ::getrusage(RUSAGE_THREAD, &used);
  auto us = [](const timeval& x) {
    return 1e6 * static_cast<double>(x.tv_sec) + static_cast<double>(x.tv_usec);
  };
  return us(used.ru_utime) + us(used.ru_stime);
}

/// For a round, over `rounds` of them.
template <class Way>
cost measure(Way& way, const load& what, std::uint64_t first, std::uint64_t rounds) {
  auto begin = std::chrono::steady_clock::now();
  auto used = processor_us();
  for (std::uint64_t i = 0; i < rounds; ++i)
    way.write(what, first + i);
  std::chrono::duration<double, std::micro> took = std::chrono::steady_clock::now() - begin;
  auto n = static_cast<double>(rounds);
  return {took.count() / n, (processor_us() - used) / n};
}

double median(std::vector<double> x) {
  std::nth_element(x.begin(), x.begin() + static_cast<std::ptrdiff_t>(x.size() / 2), x.end());
  return x[x.size() / 2];
}

void print(const char* name, const std::vector<cost>& alone, const std::vector<cost>& raft,
           double cost::*part) {
  std::vector<double> a, b, ratio;
  for (std::size_t i = 0; i < alone.size(); ++i) {
    a.push_back(alone[i].*part);
    b.push_back(raft[i].*part);
    ratio.push_back(raft[i].*part / alone[i].*part);
  }
  std::cout << std::left << std::setw(12) << name << std::right << std::fixed
            << std::setprecision(1) << std::setw(10) << median(a) << " us" << std::setw(10)
            << median(b) << " us" << std::setprecision(3) << std::setw(10) << median(ratio) << '\n';
}

void run(const std::filesystem::path& folder, const load& what, std::uint64_t turns,
         std::uint64_t rounds) {
  auto opened = storage::open_rocks_store(folder);
  if (!opened)
    throw std::runtime_error(opened.error().message);
  std::shared_ptr<storage::node_store> store = std::move(*opened);
  journal_alone alone{*store};
  journal_by_raft raft{store, what};
  std::vector<cost> of_alone, of_raft;
  for (std::uint64_t i = 0; i <= turns; ++i) {
    cost a, b;
    if (i % 2 == 0)
      a = measure(alone, what, i * rounds, rounds);
    b = measure(raft, what, i * rounds, rounds);
    if (i % 2 != 0)
      a = measure(alone, what, i * rounds, rounds);
    if (i == 0)
      continue; // Files and caches are new.
    of_alone.push_back(a);
    of_raft.push_back(b);
  }
  std::cout << what.shards << " shards in a round, " << what.rows << " rows of " << what.bytes
            << " bytes each; median of " << turns << " turns of " << rounds << " synced rounds\n"
            << "              the journal    with Raft     ratio\n";
  print("time", of_alone, of_raft, &cost::wall_us);
  print("processor", of_alone, of_raft, &cost::processor_us);
}

} // namespace

int main(int argc, char** argv) {
  try {
    cxxopts::Options options{"tutti-bench-journal", "what consensus costs a node that is alone"};
    load what;
    std::string folder;
    std::uint64_t turns = 0, rounds = 0;
    auto number = [](auto& to, const char* text) {
      return cxxopts::value(to)->default_value(text);
    };
    options.add_options()("h,help", "this text")("data", "a new folder on the disk to measure",
                                                 cxxopts::value(folder))(
      "shards", "with a batch in each round", number(what.shards, "16"))(
      "rows", "in a batch", number(what.rows, "8"))("bytes", "in a row", number(what.bytes, "120"))(
      "turns", "of each way", number(turns, "40"))("rounds", "in a turn", number(rounds, "200"));
    if (options.parse(argc, argv).count("help") > 0) {
      std::cout << options.help();
      return 0;
    }
    if (what.shards == 0 || what.shards > 10'000 || turns == 0 || rounds == 0)
      throw std::invalid_argument("--shards goes from 1 to 10000; --turns and --rounds begin at 1");
    if (!folder.empty()) {
      run(folder, what, turns, rounds);
      return 0;
    }
    std::string made = std::filesystem::temp_directory_path() / "tutti-journal-XXXXXX";
    if (!::mkdtemp(made.data()))
      throw std::runtime_error("no folder can be made in " + made);
    run(made, what, turns, rounds);
    std::filesystem::remove_all(made);
    return 0;
  } catch (const std::exception& why) {
    std::cerr << "tutti-bench-journal: " << why.what() << '\n';
    return 2;
  }
}
