#pragma once

#include "runtime/model/kept_form.hpp"

#include <cstdint>
#include <optional>

namespace tutti::model {

/// The number that `max_failures` stands for in a loop of `total` iterations, at least 1. A share
/// is rounded up. Nothing if it is no positive number, no share such as `2.5%`, and not `all`.
std::optional<std::int64_t> failure_limit(const parsable_long& max_failures, std::int64_t total);

} // namespace tutti::model
