#pragma once

#include "runtime/engine/rows/row_reader.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace tutti::sim {

/// May change or hide a row as it is read, as if the engine had not stored it properly.
using row_sabotage = std::function<void(std::string_view key, std::optional<std::string>& row)>;

class sabotaged_rows final : public engine::row_reader {
public:
  using visitor = std::function<bool(std::string_view, std::string_view)>;

  sabotaged_rows(std::shared_ptr<const engine::row_reader> rows, row_sabotage sabotage)
    : rows_(std::move(rows)),
      sabotage_(std::move(sabotage)) {}

  result<std::optional<std::string>> get(std::string_view key) const override {
    auto row = rows_->get(key);
    if (row)
      sabotage_(key, *row);
    return row;
  }

  status scan(std::string_view from, std::string_view to, const visitor& visit) const override {
    return rows_->scan(from, to, sabotaged(visit));
  }

  status scan_back(std::string_view from, std::string_view to,
                   const visitor& visit) const override {
    return rows_->scan_back(from, to, sabotaged(visit));
  }

private:
  visitor sabotaged(const visitor& visit) const {
    return [this, &visit](std::string_view key, std::string_view value) {
      std::optional<std::string> row{value};
      sabotage_(key, row);
      return !row || visit(key, *row);
    };
  }

  std::shared_ptr<const engine::row_reader> rows_;
  row_sabotage sabotage_;
};

} // namespace tutti::sim
