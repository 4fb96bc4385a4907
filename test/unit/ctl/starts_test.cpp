#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"

namespace tutti::ctl {

TEST_CASE("starts continues until no other workflow can have an earlier start") {
  fake_server server;
  shell sh;
  const std::string late = R"({"time": 30, "workflow_id": "late"})";
  for (const auto& fields : std::vector<std::string>{
         R"("next_cursor": "5:a", "complete_before": 5, "count": 0, "elements": [])",
         R"("next_cursor": "9:b", "complete_before": 9, "count": 1, "elements": [)" + late + "]",
         R"("next_cursor": "30:c", "complete_before": 30, "count": 2,
            "elements": [{"time": 20, "workflow_id": "early"}, )"
           + late + "]",
         R"("count": 1, "elements": [{"time": 1, "workflow_id": "unread"}])"})
    server.answer("GET /api/v3/starts", 200, "{" + fields + "}");
  CHECK(sh.run({"workflow", "upcoming", "--server", server.url(), "--owner", "ana", "-n", "2"})
        == exit_code::ok);
  const auto output = sh.said();
  CHECK(contains(output, "late"));
  CHECK(output.find("early") < output.find("late"));
  CHECK_FALSE(contains(output, "unread"));
  CHECK_FALSE(contains(output, "Showing"));
}

} // namespace tutti::ctl
