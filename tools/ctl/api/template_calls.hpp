#pragma once

#include "tools/ctl/api/locate.hpp"

#include <string>
#include <vector>

/// The API has the jobs of a template in a run of their own. Users know them as `CALL/JOB`.
namespace tutti::ctl {

struct template_call {
  std::string step_id;
  run_name jobs;
};

/// The calls of a run whose jobs have started; only that step, unless `step_id` is empty.
result<std::vector<template_call>> find_template_calls(const server_link& link,
                                                       const std::string& run_path,
                                                       const std::string& step_id);

} // namespace tutti::ctl
