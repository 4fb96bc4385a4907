#pragma once

#include "tools/ctl/output/json_view.hpp"
#include "tools/ctl/output/text.hpp"

#include <cstdint>
#include <string>

/// Answers of the server as text for people. Pure: what is now is an argument.
namespace tutti::ctl {

/// Answer of `GET /api/v3/workflows`.
std::string workflows_page(const json_value& answer, const look& how);

/// A `WorkflowInstance` with its aggregate, and its summary in the field `summary`. `progress` has
/// the labels and the timings of its steps.
std::string instance_page(const json_value& instance, std::int64_t now_ms, const look& how,
                          const json_value& progress = {});

/// A `StepInstance`, with its summary in the field `summary`.
std::string step_page(const json_value& step, std::int64_t now_ms, const look& how);

/// A `WorkflowDefinition`.
std::string definition_page(const json_value& definition, const look& how);

/// An overview of a workflow that has never run.
std::string overview_page(const json_value& overview, const look& how);

/// Answer of `…/why`. With a step id, only what concerns that step.
std::string why_page(const json_value& answer, const std::string& step_id, std::int64_t now_ms,
                     const look& how);

/// Answer of `GET /api/v3/workflows/W/why`; empty if the workflow has no time triggers.
std::string triggers_page(const json_value& answer, std::int64_t now_ms, const look& how);

/// Answer of `GET /api/v3/tag-permits`.
std::string permits_page(const json_value& answer, const look& how);

/// A `TagPermit`.
std::string permit_page(const json_value& permit, const look& how);

/// Answer of `GET /api/v3/node`: any object.
std::string node_page(const json_value& answer, const look& how);

/// The evaluated value of a param, or its literal or expression, in one line.
std::string param_text(const json_value& param);

/// `orders/12` or `orders/12.2`, which other commands accept as an argument.
std::string run_label(const json_value& run);

/// How to get the next page of a list; empty if there is none.
std::string more_text(const json_value& answer);

} // namespace tutti::ctl
