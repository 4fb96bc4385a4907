#include "test/unit/ctl/fake_server.hpp"
#include "test/unit/ctl/shell.hpp"

namespace tutti::ctl {

TEST_CASE("the usage of a large project is the sum of its pages") {
  fake_server server;
  shell sh;
  const std::string more = R"(, "page_info": {"has_next_page": true, "end_cursor": "a"}})";
  for (const auto& body : std::vector<std::string>{
         R"({"workflows": 500, "truncated": true)" + more,
         R"({"workflows": 500, "truncated": false)" + more,
         R"({"workflows": 17, "truncated": false, "page_info": {"has_next_page": false}})"})
    server.answer("GET /api/v3/projects/sales/usage", 200, body);
  CHECK(sh.run({"project", "usage", "sales", "--server", server.url()}) == exit_code::ok);
  const auto output = sh.said();
  CHECK(contains(output, "517"));
  CHECK_FALSE(contains(output, "than were counted"));
}

} // namespace tutti::ctl
