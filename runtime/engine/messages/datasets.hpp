#pragma once

#include "runtime/engine/messages/traits.hpp"
#include "runtime/model/datasets/dataset.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace tutti::engine {

/// A step that has succeeded tells its workflow what it has read and written. Stored.
struct datasets_used {
  static constexpr message_traits traits{.name = "datasets_used", .protocol = 4};

  std::int64_t instance_id = 0;
  std::string step_id{};
  std::vector<model::dataset> inputs{};
  std::vector<model::dataset> outputs{};

  template <class Self = datasets_used>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "instance_id", &Self::instance_id),
                      field(2, "step_id", &Self::step_id), field(3, "inputs", &Self::inputs),
                      field(4, "outputs", &Self::outputs));
  }
};

} // namespace tutti::engine
