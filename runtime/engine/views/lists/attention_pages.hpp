#pragma once

#include "runtime/engine/views/survey/survey.hpp"

namespace tutti::engine::views::survey {

/// `attention` for the workflows after the cursor: for as many as one response covers completely.
/// The first page also has the elements that belong to no workflow.
json_result attention_page(const shard_reader& from, const query& request,
                           const boost::json::array& platform = {});

} // namespace tutti::engine::views::survey
