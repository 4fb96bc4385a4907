#pragma once

#include "runtime/engine/rows/row_reader.hpp"

namespace tutti::scenario {

/// Counts each lookup, seek and row.
class metered_rows : public engine::row_reader {
public:
  using visitor = std::function<bool(std::string_view, std::string_view)>;

  metered_rows(const row_reader& rows, std::size_t& reads) : rows_(rows), reads_(reads) {}

  result<std::optional<std::string>> get(std::string_view key) const override {
    ++reads_;
    return rows_.get(key);
  }

  status scan(std::string_view from, std::string_view to, const visitor& visit) const override {
    return rows_.scan(from, to, counting(visit));
  }

  status scan_back(std::string_view from, std::string_view to,
                   const visitor& visit) const override {
    return rows_.scan_back(from, to, counting(visit));
  }

private:
  visitor counting(const visitor& visit) const {
    ++reads_;
    return [&](auto key, auto value) {
      ++reads_;
      return visit(key, value);
    };
  }

  const row_reader& rows_;
  std::size_t& reads_;
};

} // namespace tutti::scenario
