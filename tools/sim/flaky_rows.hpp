#pragma once

#include "runtime/engine/rows/row_reader.hpp"

#include <functional>
#include <memory>
#include <utility>

namespace tutti::sim {

/// Rows whose reads fail when `fails` says so. A scan may fail behind its first row, too.
class flaky_rows final : public engine::row_reader {
public:
  using visitor = std::function<bool(std::string_view, std::string_view)>;

  flaky_rows(std::shared_ptr<const engine::row_reader> rows, std::function<bool()> fails)
    : rows_(std::move(rows)),
      fails_(std::move(fails)) {}

  result<std::optional<std::string>> get(std::string_view key) const override {
    if (fails_())
      return failure();
    return rows_->get(key);
  }

  status scan(std::string_view from, std::string_view to, const visitor& visit) const override {
    return scan_by(&row_reader::scan, from, to, visit);
  }

  status scan_back(std::string_view from, std::string_view to,
                   const visitor& visit) const override {
    return scan_by(&row_reader::scan_back, from, to, visit);
  }

private:
  static error failure() { return {ec::io, "simulated failure of a read"}; }

  status scan_by(decltype(&row_reader::scan) how, std::string_view from, std::string_view to,
                 const visitor& visit) const {
    if (fails_())
      return failure();
    auto failed = false;
    auto count = 0;
    auto ok = std::invoke(how, *rows_, from, to, [&](std::string_view key, std::string_view value) {
      failed = ++count == 2 && fails_();
      return !failed && visit(key, value);
    });
    return failed ? status{failure()} : ok;
  }

  std::shared_ptr<const engine::row_reader> rows_;
  std::function<bool()> fails_;
};

} // namespace tutti::sim
