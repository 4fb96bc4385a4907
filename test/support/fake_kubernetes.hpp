#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/json.hpp>

#include <condition_variable>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace tutti::test {

/// The part of the API of Kubernetes that is about pods, on this host, with its protocol: names
/// that are taken, versions, lists by page, watches that go on behind a version, and versions that
/// are forgotten. No pod runs anything: the test says what becomes of it.
class fake_kubernetes {
public:
  fake_kubernetes();
  fake_kubernetes(const fake_kubernetes&) = delete;
  fake_kubernetes& operator=(const fake_kubernetes&) = delete;
  ~fake_kubernetes();

  std::string url() const;

  // -- what was asked -----------------------------------------------------------------------------

  /// The names of all pods that were ever made.
  std::vector<std::string> made() const;
  /// Waits until so many pods were made; the name of the last one, or empty after 20 s.
  std::string wait_for_pod(std::size_t count = 1);
  /// As it is now; null if there is none of this name.
  boost::json::value pod(const std::string& name) const;
  /// Waits until it is gone, or has no label that lists it.
  bool wait_until_released(const std::string& name);
  bool wait_until_gone(const std::string& name);
  /// Watches that have begun.
  int watches() const;
  bool wait_for_watch(int count = 1);
  bool wait_for_log_reads(int count);

  // -- what happens -------------------------------------------------------------------------------

  void run(const std::string& name, std::string log = {});
  /// Its container ends with this exit code after it has printed `log`.
  void finish(const std::string& name, int exit_code = 0, std::string log = {});
  /// From now on, containers run from 08:00 to 09:00 UTC on 2027-01-15, and logs start at this
  /// time.
  void set_log_start(std::string timestamp);
  void wait(const std::string& name, const std::string& reason, const std::string& message);
  /// The JSON list of the events of each pod. Until then, the role may not read events.
  void set_events(const std::string& items);
  void evict(const std::string& name);
  /// The kubelet does not admit it.
  void reject(const std::string& name);
  /// Somebody else deletes it.
  void remove(const std::string& name);
  /// A pod that nobody here has made.
  void put(const std::string& name, const std::string& step_uuid);
  /// Ends all watches, and knows no earlier version any more.
  void forget_history();
  /// The next requests get this status in place of an answer.
  void break_down(int requests, unsigned status = 503);
  /// The same for requests for logs only.
  void refuse_logs(int requests, unsigned status);
  /// The same for orders of pods, before their names are looked at, as a quota does it.
  void refuse_pods(int requests, unsigned status, const std::string& reason);

private:
  using request = boost::beast::http::request<boost::beast::http::string_body>;
  using response = boost::beast::http::response<boost::beast::http::string_body>;
  using socket = boost::asio::ip::tcp::socket;

  struct change {
    std::int64_t version = 0;
    std::string type;
    boost::json::value pod;
    bool listed_before = false;
  };

  void accept();
  void serve(socket& client);
  void watch(socket& client, std::int64_t version);
  response answer(const request& asked);
  response make(const request& asked);
  response remove_as_asked(const request& asked, const std::string& name);
  response release(const std::string& name);
  response list(const std::string& target) const;
  void record(const std::string& type, const std::string& name, bool listed_before);
  void set_status(const std::string& name, boost::json::object status);
  template <class Condition>
  bool wait_until(Condition holds) const;

  boost::asio::io_context context_{1};
  boost::asio::ip::tcp::acceptor acceptor_;
  mutable std::mutex lock_;
  mutable std::condition_variable changed_;
  std::map<std::string, boost::json::value> pods_;
  std::map<std::string, std::string> logs_;
  std::string log_start_;
  std::string events_;
  std::vector<std::string> made_;
  std::vector<change> history_;
  std::int64_t version_ = 100;
  std::int64_t forgotten_ = 0; ///< versions up to it
  int epoch_ = 0;              ///< watches of an earlier one end
  int watches_ = 0;
  int log_reads_ = 0;
  int broken_ = 0;
  unsigned broken_status_ = 503;
  int logs_refused_ = 0;
  unsigned log_status_ = 0;
  int pods_refused_ = 0;
  response pod_refusal_;
  bool stopping_ = false;
  std::list<std::shared_ptr<socket>> clients_;
  std::vector<std::thread> threads_;
};

} // namespace tutti::test
