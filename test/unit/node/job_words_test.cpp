#include "actors/executors/scheduler/job_words.hpp"

#include <doctest/doctest.h>

using namespace tutti;

TEST_CASE("outputs that cannot be used are reported only for a job that ended well") {
  worker::job_result result;
  result.outputs_error = "not JSON";
  auto told = actors::to_update("a", worker::job_ended{result}, 5);
  CHECK(told.outputs_error == "not JSON");
  CHECK(told.exit_code == 0);
  result.exit_code = 3;
  told = actors::to_update("a", worker::job_ended{result}, 5);
  CHECK(told.outputs_error.empty());
  CHECK(told.exit_code == 3);
}

TEST_CASE("a small bound of logs gets segments that fit into it") {
  worker::job_limits limits;
  CHECK(actors::spec_of({}, limits, 0).limits.segment_bytes == limits.segment_bytes);
  limits.log_max_bytes = 65'536;
  CHECK(actors::spec_of({}, limits, 0).limits.segment_bytes == 16'384);
}

TEST_CASE("the news of an end has its time, unless the end was asked for") {
  worker::job_result result;
  result.how = worker::job_result::outcome::exited;
  result.end_time = 3;
  CHECK(actors::to_update("a", worker::job_ended{result}, 5).time == 3);
  result.terminated = true;
  CHECK(actors::to_update("a", worker::job_ended{result}, 5).time == 5);
}
