#pragma once

#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/rows/row_reader.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace tutti::engine {

/// Entities whose rules read rows that they wrote a moment ago; the memory of others holds all that
/// they need.
constexpr bool reads_own_rows(entity_kind x) {
  return x == entity_kind::workflow || x == entity_kind::breakpoints || x == entity_kind::signal
         || x == entity_kind::triggers || x == entity_kind::permits || x == entity_kind::records
         || x == entity_kind::blob_ledger || x == entity_kind::census
         || x == entity_kind::bulk_actions || x == entity_kind::deployments
         || x == entity_kind::job_template;
}

/// Applied rows of a shard overlaid by the rows that one entity wrote and that are not applied
/// yet. An entity sees its own past without waiting for the disk; others never see this.
class own_rows final : public row_reader {
public:
  explicit own_rows(const row_reader& applied) : applied_(applied) {}

  own_rows(own_rows&& x) noexcept
    : applied_(x.applied_),
      rows_(std::move(x.rows_)),
      oldest_(x.oldest_),
      largest_read_(x.largest_read_) {}

  /// Remembers rows of the entity's commit number `number`.
  void wrote(const std::vector<row_change>& rows, std::uint64_t number);

  /// Commits up to `number` are applied now.
  void forget(std::uint64_t number);

  /// Why a read has failed since the last call, whatever its caller made of that.
  std::optional<error> take_failure() { return std::exchange(failure_, std::nullopt); }

  /// The size of the largest applied row that `get` has returned.
  std::size_t largest_read() const { return largest_read_; }

  result<std::optional<std::string>> get(std::string_view key) const override;

  status scan(std::string_view from, std::string_view to,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override;

  status
  scan_back(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& visit) const override;

private:
  struct entry {
    std::optional<std::string> value;
    std::uint64_t number = 0;
  };

  const row_reader& applied_;
  std::map<std::string, entry, std::less<>> rows_;
  /// No entry of `rows_` has a lower number.
  std::uint64_t oldest_ = 0;
  mutable std::optional<error> failure_;
  mutable std::size_t largest_read_ = 0;
};

} // namespace tutti::engine
