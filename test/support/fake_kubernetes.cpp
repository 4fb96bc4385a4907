#include "test/support/fake_kubernetes.hpp"

#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>

#include <chrono>
#include <utility>

namespace tutti::test {

namespace asio = boost::asio;
namespace http = boost::beast::http;
namespace json = boost::json;
using boost::system::error_code;

namespace {

constexpr auto base = "/api/v1/namespaces/default/pods";
constexpr std::chrono::seconds request_patience{20};
/// Small, so that lists come in pages.
constexpr std::size_t page_max = 2;

bool is_listed(const json::value& pod) {
  return pod.at("metadata").at("labels").as_object().contains("tutti-step");
}

json::value status_of(unsigned code, const std::string& message) {
  return {{"kind", "Status"}, {"status", "Failure"}, {"code", code}, {"message", message}};
}

http::response<http::string_body> reply(unsigned status, std::string body) {
  http::response<http::string_body> out{static_cast<http::status>(status), 11};
  out.set(http::field::content_type, "application/json");
  out.body() = std::move(body);
  out.prepare_payload();
  return out;
}

http::response<http::string_body> reply(unsigned status, const json::value& body) {
  return reply(status, json::serialize(body));
}

http::response<http::string_body> refuse(unsigned status, const std::string& message,
                                         const std::string& reason = {}) {
  auto body = status_of(status, message);
  body.as_object()["reason"] = reason;
  return reply(status, body);
}

/// The value of a parameter of the query; empty if it is absent.
std::string parameter(const std::string& target, const std::string& name) {
  auto at = target.find(name + "=");
  if (at == std::string::npos)
    return {};
  at += name.size() + 1;
  return target.substr(at, target.find('&', at) - at);
}

json::object timed_status(const char* phase, const char* state) {
  const json::object times{{"startedAt", "2027-01-15T08:00:00Z"},
                           {"finishedAt", "2027-01-15T09:00:00Z"}};
  const json::object container{{"name", "maestro-job"}, {"state", json::object{{state, times}}}};
  return {{"phase", phase}, {"containerStatuses", json::array{container}}};
}

json::object ended(int exit_code) {
  return {{"phase", exit_code == 0 ? "Succeeded" : "Failed"},
          {"containerStatuses",
           json::array{json::object{
             {"name", "maestro-job"},
             {"state", json::object{{"terminated", json::object{{"exitCode", exit_code},
                                                                {"reason", "Error"}}}}}}}}};
}

} // namespace

fake_kubernetes::fake_kubernetes() : acceptor_(context_, {asio::ip::address_v4::loopback(), 0}) {
  threads_.emplace_back([this] { accept(); });
}

fake_kubernetes::~fake_kubernetes() {
  {
    const std::lock_guard guard{lock_};
    stopping_ = true;
    changed_.notify_all();
    error_code ignored;
    for (auto& x : clients_)
      x->shutdown(socket::shutdown_both, ignored);
  }
  // Ends the wait for the next client.
  error_code ignored;
  asio::io_context own{1};
  socket last{own};
  last.connect(acceptor_.local_endpoint(), ignored);
  threads_.front().join();
  for (std::size_t i = 1; i < threads_.size(); ++i)
    threads_[i].join();
}

std::string fake_kubernetes::url() const {
  return "http://127.0.0.1:" + std::to_string(acceptor_.local_endpoint().port());
}

// -- what was asked -------------------------------------------------------------------------------

template <class Condition>
bool fake_kubernetes::wait_until(Condition holds) const {
  std::unique_lock guard{lock_};
  return changed_.wait_for(guard, request_patience, holds);
}

std::vector<std::string> fake_kubernetes::made() const {
  const std::lock_guard guard{lock_};
  return made_;
}

std::string fake_kubernetes::wait_for_pod(std::size_t count) {
  auto is_there = wait_until([&] { return made_.size() >= count; });
  return is_there ? made()[count - 1] : std::string{};
}

json::value fake_kubernetes::pod(const std::string& name) const {
  const std::lock_guard guard{lock_};
  auto i = pods_.find(name);
  return i == pods_.end() ? json::value{} : i->second;
}

bool fake_kubernetes::wait_until_released(const std::string& name) {
  return wait_until([&] { return !pods_.contains(name) || !is_listed(pods_.at(name)); });
}

bool fake_kubernetes::wait_until_gone(const std::string& name) {
  return wait_until([&] { return !pods_.contains(name); });
}

int fake_kubernetes::watches() const {
  const std::lock_guard guard{lock_};
  return watches_;
}

bool fake_kubernetes::wait_for_watch(int count) {
  return wait_until([&] { return watches_ >= count; });
}

bool fake_kubernetes::wait_for_log_reads(int count) {
  return wait_until([&] { return log_reads_ >= count; });
}

// -- what happens ---------------------------------------------------------------------------------

void fake_kubernetes::record(const std::string& type, const std::string& name, bool listed_before) {
  auto& pod = pods_.at(name);
  pod.at("metadata").as_object()["resourceVersion"] = std::to_string(++version_);
  history_.push_back({version_, type, pod, listed_before});
  if (type == "DELETED")
    pods_.erase(name);
  changed_.notify_all();
}

void fake_kubernetes::set_status(const std::string& name, json::object status) {
  pods_.at(name).as_object()["status"] = std::move(status);
  record("MODIFIED", name, is_listed(pods_.at(name)));
}

void fake_kubernetes::run(const std::string& name, std::string log) {
  const std::lock_guard guard{lock_};
  logs_[name] = std::move(log);
  set_status(name, log_start_.empty() ? json::object{{"phase", "Running"}}
                                      : timed_status("Running", "running"));
}

void fake_kubernetes::finish(const std::string& name, int exit_code, std::string log) {
  const std::lock_guard guard{lock_};
  logs_[name] = std::move(log);
  set_status(name, log_start_.empty() || exit_code != 0 ? ended(exit_code)
                                                        : timed_status("Succeeded", "terminated"));
}

void fake_kubernetes::set_log_start(std::string timestamp) {
  const std::lock_guard guard{lock_};
  log_start_ = std::move(timestamp);
}

void fake_kubernetes::wait(const std::string& name, const std::string& reason,
                           const std::string& message) {
  const std::lock_guard guard{lock_};
  const json::object waiting{{"reason", reason}, {"message", message}};
  set_status(name, {{"phase", "Pending"},
                    {"containerStatuses",
                     json::array{json::object{{"name", "maestro-job"},
                                              {"state", json::object{{"waiting", waiting}}}}}}});
}

void fake_kubernetes::set_events(const std::string& items) {
  const std::lock_guard guard{lock_};
  events_ = R"({"items":)" + items + "}";
}

void fake_kubernetes::evict(const std::string& name) {
  const std::lock_guard guard{lock_};
  set_status(name, {{"phase", "Failed"}, {"reason", "Evicted"}, {"message", "no memory"}});
}

void fake_kubernetes::reject(const std::string& name) {
  const std::lock_guard guard{lock_};
  set_status(name, {{"phase", "Failed"}, {"reason", "OutOfcpu"}, {"message", "no room"}});
}

void fake_kubernetes::remove(const std::string& name) {
  const std::lock_guard guard{lock_};
  record("DELETED", name, is_listed(pods_.at(name)));
}

void fake_kubernetes::put(const std::string& name, const std::string& step_uuid) {
  const std::lock_guard guard{lock_};
  pods_[name] = {{"metadata",
                  {{"name", name},
                   {"uid", "of-somebody"},
                   {"labels", json::object{}},
                   {"annotations", {{"step_uuid", step_uuid}}}}}};
  record("ADDED", name, false);
}

void fake_kubernetes::forget_history() {
  const std::lock_guard guard{lock_};
  forgotten_ = ++version_;
  history_.clear();
  ++epoch_;
  changed_.notify_all();
}

void fake_kubernetes::break_down(int requests, unsigned status) {
  const std::lock_guard guard{lock_};
  broken_ = requests;
  broken_status_ = status;
}

void fake_kubernetes::refuse_logs(int requests, unsigned status) {
  const std::lock_guard guard{lock_};
  logs_refused_ = requests;
  log_status_ = status;
}

void fake_kubernetes::refuse_pods(int requests, unsigned status, const std::string& reason) {
  const std::lock_guard guard{lock_};
  pods_refused_ = requests;
  pod_refusal_ = refuse(status, "the quota says no", reason);
}

// -- the server -----------------------------------------------------------------------------------

void fake_kubernetes::accept() {
  for (;;) {
    auto client = std::make_shared<socket>(context_);
    error_code failed;
    acceptor_.accept(*client, failed);
    const std::lock_guard guard{lock_};
    if (stopping_)
      return;
    if (failed)
      continue;
    clients_.push_back(client);
    threads_.emplace_back([this, client] { serve(*client); });
  }
}

void fake_kubernetes::serve(socket& client) {
  boost::beast::flat_buffer buffer;
  for (;;) {
    request asked;
    error_code failed;
    http::read(client, buffer, asked, failed);
    if (failed)
      return;
    const std::string target{asked.target()};
    if (!parameter(target, "watch").empty())
      return watch(client, std::stoll(parameter(target, "resourceVersion")));
    auto with = answer(asked);
    http::write(client, with, failed);
    if (failed)
      return;
  }
}

fake_kubernetes::response fake_kubernetes::answer(const request& asked) {
  const std::lock_guard guard{lock_};
  if (asked.target().find("/events?fieldSelector=") != std::string::npos)
    return events_.empty() ? refuse(403, "events is forbidden") : reply(200, events_);
  if (broken_ > 0) {
    --broken_;
    return refuse(broken_status_, "not now");
  }
  const std::string target{asked.target()};
  auto path = target.substr(0, target.find('?'));
  if (!path.starts_with(base))
    return refuse(404, "no such path " + path);
  path.erase(0, std::string{base}.size());
  if (path.empty())
    return asked.method() == http::verb::post ? make(asked) : list(target);
  path.erase(0, 1);
  const auto is_log = path.ends_with("/log");
  const auto name = path.substr(0, path.find('/'));
  if (!pods_.contains(name))
    return refuse(404, "pods \"" + name + "\" not found");
  if (is_log && logs_refused_ > 0) {
    --logs_refused_;
    return refuse(log_status_, "no log");
  }
  if (is_log && target.find("timestamps=true") != std::string::npos && !logs_[name].empty())
    return reply(200, log_start_ + " " + logs_[name]);
  if (is_log) {
    ++log_reads_;
    changed_.notify_all();
    return reply(200, logs_[name]);
  }
  if (asked.method() == http::verb::delete_)
    return remove_as_asked(asked, name);
  return asked.method() == http::verb::patch ? release(name) : reply(200, pods_.at(name));
}

fake_kubernetes::response fake_kubernetes::make(const request& asked) {
  if (pods_refused_ > 0) {
    --pods_refused_;
    return pod_refusal_;
  }
  auto pod = json::parse(asked.body());
  auto& metadata = pod.at("metadata").as_object();
  const std::string name{metadata.at("name").as_string()};
  if (pods_.contains(name))
    return refuse(409, "pods \"" + name + "\" already exists", "AlreadyExists");
  made_.push_back(name);
  metadata["uid"] = "uid-" + std::to_string(made_.size());
  pod.as_object()["status"] = json::object{{"phase", "Pending"}};
  pods_[name] = std::move(pod);
  record("ADDED", name, false);
  return reply(201, pods_.at(name));
}

/// The container obeys at once.
fake_kubernetes::response fake_kubernetes::remove_as_asked(const request& asked,
                                                           const std::string& name) {
  const auto body = json::parse(asked.body());
  if (body.at("preconditions").at("uid") != pods_.at(name).at("metadata").at("uid"))
    return refuse(409, "the UID in the precondition does not match");
  auto out = reply(200, pods_.at(name));
  record("DELETED", name, is_listed(pods_.at(name)));
  return out;
}

fake_kubernetes::response fake_kubernetes::release(const std::string& name) {
  auto& pod = pods_.at(name);
  const auto before = is_listed(pod);
  pod.at("metadata").at("labels").as_object().erase("tutti-step");
  record("MODIFIED", name, before);
  return reply(200, pod);
}

fake_kubernetes::response fake_kubernetes::list(const std::string& target) const {
  json::array items;
  std::string more;
  for (auto i = pods_.upper_bound(parameter(target, "continue")); i != pods_.end(); ++i) {
    if (!is_listed(i->second))
      continue;
    if (items.size() == page_max) {
      more = items.back().at("metadata").at("name").as_string();
      break;
    }
    items.push_back(i->second);
  }
  return reply(200,
               json::value{{"kind", "PodList"},
                           {"metadata",
                            {{"resourceVersion", std::to_string(version_)}, {"continue", more}}},
                           {"items", std::move(items)}});
}

/// What a selector by label makes of a change: it sees only what is listed, or was.
void fake_kubernetes::watch(socket& client, std::int64_t version) {
  error_code failed;
  auto send = [&](const std::string& type, const json::value& object) {
    const auto line = json::serialize(json::object{{"type", type}, {"object", object}}) + "\n";
    asio::write(client, http::make_chunk(asio::buffer(line)), failed);
  };
  http::response<http::empty_body> header{http::status::ok, 11};
  header.chunked(true);
  http::response_serializer<http::empty_body> head{header};
  http::write_header(client, head, failed);
  std::unique_lock guard{lock_};
  const auto epoch = epoch_;
  ++watches_;
  changed_.notify_all();
  if (version < forgotten_)
    send("ERROR", status_of(410, "too old resource version"));
  while (!failed && !stopping_ && epoch == epoch_ && version >= forgotten_) {
    for (const auto& x : history_) {
      if (x.version <= version)
        continue;
      version = x.version;
      const auto listed = is_listed(x.pod) && x.type != "DELETED";
      if (listed)
        send(x.listed_before ? "MODIFIED" : "ADDED", x.pod);
      else if (x.listed_before)
        send("DELETED", x.pod);
    }
    changed_.wait(guard);
  }
  guard.unlock();
  asio::write(client, http::make_chunk_last(), failed);
  client.shutdown(socket::shutdown_both, failed);
}

} // namespace tutti::test
