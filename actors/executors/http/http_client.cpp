#include "actors/executors/http/http_client.hpp"

#include "actors/executors/http/http_exchange.hpp"
#include "actors/executors/http/request_queue.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace tutti::remote {

namespace {

/// A call to libcurl for the whole process, before its first other one.
void init_library() {
  static const auto once = curl_global_init(CURL_GLOBAL_DEFAULT);
  static_cast<void>(once);
}

/// Without anything to do; whoever wants something wakes the thread.
constexpr int sleep_ms = 3'600'000;

/// Shorter waits for a slot are not reported: a burst to a quick host has many of them.
constexpr std::chrono::milliseconds unreported_wait{100};

/// Host and port, by which requests share their limit. Empty for a URL that cannot be sent.
std::string host_and_port(const std::string& url) {
  const auto host = host_of(url);
  if (!host)
    return {};
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parts{curl_url(), &curl_url_cleanup};
  char* port = nullptr;
  if (curl_url_set(parts.get(), CURLUPART_URL, url.c_str(), 0) == CURLUE_OK)
    curl_url_get(parts.get(), CURLUPART_PORT, &port, CURLU_DEFAULT_PORT);
  auto out = *host + ":" + (port ? port : "");
  curl_free(port);
  return out;
}

std::size_t request_bytes(const http_request& what) {
  auto out = what.url.size() + what.body.size();
  for (const auto& [name, value] : what.headers)
    out += name.size() + value.size();
  return out;
}

} // namespace

class http_client::impl {
public:
  explicit impl(http_limits limits)
    : limits_(limits),
      multi_((init_library(), curl_multi_init())),
      queue_(limits),
      thread_([this] { run(); }) {}

  impl(const impl&) = delete;
  impl& operator=(const impl&) = delete;

  ~impl() {
    {
      const std::lock_guard guard{lock_};
      stopping_ = true;
    }
    wake();
    thread_.join();
    curl_multi_cleanup(multi_);
  }

  result<call_id> add(http_request what, on_bytes take, on_end done, http_wait_handlers waits) {
    using admission = request_queue::admission;
    const auto host = host_and_port(what.url);
    const auto owner = what.owner;
    const auto bytes = request_bytes(what);
    auto one = std::make_unique<http_exchange>(std::move(what), std::move(take), std::move(done));
    call_id id = 0;
    {
      const std::lock_guard guard{lock_};
      id = ++last_id_;
      const auto verdict = !one->is_stream()                ? queue_.add(id, host, bytes, owner)
                           : streams_ < limits_.streams_max ? admission::runs
                                                            : admission::refused;
      if (verdict == admission::refused)
        return error{ec::overloaded, "too many outgoing requests are in progress"};
      streams_ += one->is_stream() ? 1 : 0;
      if (verdict == admission::runs)
        admitted_.emplace(id, pending{std::move(one), {}, {}});
      else
        waiting_.emplace(id, pending{std::move(one), std::move(waits), clock::now()});
    }
    wake();
    return id;
  }

  void cancel(call_id id) {
    {
      const std::lock_guard guard{lock_};
      // Those that have ended are no business of this client any more.
      if (id == 0 || id > last_id_)
        return;
      cancelled_.push_back(id);
    }
    wake();
  }

private:
  using exchange_ptr = std::unique_ptr<http_exchange>;
  using clock = std::chrono::steady_clock;

  /// A request that has not begun.
  struct pending {
    exchange_ptr exchange;
    http_wait_handlers waits;
    clock::time_point since;
  };

  void wake() { curl_multi_wakeup(multi_); }

  void run() {
    // Idle connections hold descriptors, too.
    curl_multi_setopt(multi_, CURLMOPT_MAX_TOTAL_CONNECTIONS,
                      static_cast<long>(limits_.in_flight_max + limits_.streams_max));
    while (take_orders()) {
      int running = 0;
      curl_multi_perform(multi_, &running);
      end_finished();
      curl_multi_poll(multi_, nullptr, 0, report_waits(), nullptr);
    }
    const error why{ec::unavailable, "this node is shutting down"};
    for (auto& [id, one] : running_) {
      curl_multi_remove_handle(multi_, one->handle());
      one->fail(why);
    }
    running_.clear();
    // Nobody adds anything any more: the owner is in the destructor.
    for (auto* waiting : {&admitted_, &waiting_})
      for (auto& [id, one] : *waiting)
        one.exchange->fail(why);
  }

  /// False: it is over.
  bool take_orders() {
    std::map<call_id, pending> begun;
    std::vector<call_id> cancelled;
    {
      const std::lock_guard guard{lock_};
      if (stopping_)
        return false;
      begun.swap(admitted_);
      cancelled.swap(cancelled_);
    }
    for (auto& [id, one] : begun)
      if (!one.waits.may_begin || one.waits.may_begin())
        begin(id, std::move(one.exchange));
      else
        leave(id, *one.exchange);
    for (auto id : cancelled)
      drop(id);
    return true;
  }

  void begin(call_id id, exchange_ptr one) {
    auto ok = one->prepare();
    if (ok && curl_multi_add_handle(multi_, one->handle()) != CURLM_OK)
      ok = error{ec::unavailable, "no memory for a request"};
    if (ok) {
      running_.emplace(id, std::move(one));
      return;
    }
    leave(id, *one);
    one->fail(ok.error());
  }

  /// Its slot goes to a request that waits.
  void leave(call_id id, const http_exchange& one) {
    const std::lock_guard guard{lock_};
    streams_ -= one.is_stream() ? 1 : 0;
    queue_.remove(id);
    while (const auto next = queue_.next()) {
      admitted_.insert(waiting_.extract(*next));
      wake();
    }
  }

  /// Reports the waits that have lasted; returns the milliseconds until the next one will have.
  int report_waits() {
    for (;;) {
      std::unique_lock guard{lock_};
      const auto i = waiting_.upper_bound(reported_);
      if (i == waiting_.end())
        return sleep_ms;
      if (const auto left = i->second.since + unreported_wait - clock::now(); left.count() > 0)
        return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(left).count());
      reported_ = i->first;
      const auto report = std::move(i->second.waits.on_waiting);
      const auto reason = queue_.why_waiting(reported_);
      guard.unlock();
      if (report)
        report(reason);
    }
  }

  void drop(call_id id) {
    exchange_ptr one;
    if (auto i = running_.find(id); i != running_.end()) {
      one = std::move(i->second);
      running_.erase(i);
      curl_multi_remove_handle(multi_, one->handle());
    } else {
      const std::lock_guard guard{lock_};
      auto found = (waiting_.contains(id) ? waiting_ : admitted_).extract(id);
      if (!found)
        return;
      one = std::move(found.mapped().exchange);
    }
    leave(id, *one);
    one->fail({ec::unavailable, "the request was cancelled"});
  }

  void end_finished() {
    int left = 0;
    while (auto* word = curl_multi_info_read(multi_, &left)) {
      if (word->msg != CURLMSG_DONE)
        continue;
      // The word is gone with its handle.
      const auto code = word->data.result;
      auto* handle = word->easy_handle;
      auto i = std::find_if(running_.begin(), running_.end(),
                            [&](auto& x) { return x.second->handle() == handle; });
      auto one = std::move(i->second);
      const auto id = i->first;
      running_.erase(i);
      curl_multi_remove_handle(multi_, handle);
      if (one->finish_address_check()) {
        begin(id, std::move(one));
        continue;
      }
      leave(id, *one);
      one->end(code);
    }
  }

  const http_limits limits_;
  CURLM* const multi_;

  std::mutex lock_;            // Guards up to `stopping_`; held while nobody else is called.
  request_queue queue_;
  std::map<call_id, pending> waiting_;  ///< for a slot
  std::map<call_id, pending> admitted_; ///< have a slot, and wait for the thread
  std::size_t streams_ = 0;
  std::vector<call_id> cancelled_;
  call_id last_id_ = 0;
  bool stopping_ = false;

  // Of the thread.
  std::map<call_id, exchange_ptr> running_;
  call_id reported_ = 0; ///< the waits up to this one were reported

  std::thread thread_; ///< last: it uses the others
};

http_client::http_client(http_limits limits) : impl_(std::make_unique<impl>(limits)) {}

http_client::~http_client() = default;

result<http_client::call_id> http_client::send(http_request what, on_end done,
                                               http_wait_handlers waits) {
  return impl_->add(std::move(what), nullptr, std::move(done), std::move(waits));
}

result<http_client::call_id> http_client::stream(http_request what, on_bytes take, on_end done) {
  return impl_->add(std::move(what), std::move(take), std::move(done), {});
}

void http_client::cancel(call_id id) {
  impl_->cancel(id);
}

result<std::string> host_of(const std::string& url) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parts{curl_url(), &curl_url_cleanup};
  auto ok = url.find('\0') == std::string::npos
              ? curl_url_set(parts.get(), CURLUPART_URL, url.c_str(), 0)
              : CURLUE_MALFORMED_INPUT;
  char* text = nullptr;
  if (ok == CURLUE_OK)
    ok = curl_url_get(parts.get(), CURLUPART_SCHEME, &text, 0);
  const std::string scheme = text ? text : "";
  curl_free(std::exchange(text, nullptr));
  if (ok == CURLUE_OK && scheme != "http" && scheme != "https")
    return error{ec::bad_request, "the URL does not start with http:// or https://"};
  if (ok == CURLUE_OK)
    ok = curl_url_get(parts.get(), CURLUPART_HOST, &text, 0);
  std::string host = text ? text : "";
  curl_free(text);
  const auto blank = std::find_if(url.begin(), url.end(), [](unsigned char c) { return c <= ' '; });
  if (ok != CURLUE_OK && blank != url.end())
    return error{ec::bad_request,
                 "the URL is invalid: character " + std::to_string(blank - url.begin() + 1)
                   + (*blank == ' ' ? " is a space; write %20, or" : " is a control character;")
                   + " encode values with Util.urlEncode(text)"};
  if (ok != CURLUE_OK)
    return error{ec::bad_request, std::string{"the URL is invalid: "} + curl_url_strerror(ok)};
  // What libcurl would make of other letters may be another host than the one that was looked at.
  if (std::any_of(host.begin(), host.end(),
                  [](char c) { return static_cast<unsigned char>(c) > 126; }))
    return error{ec::bad_request, "the host of the URL has letters that are not ASCII; its name "
                                  "in ASCII begins with xn--"};
  std::transform(host.begin(), host.end(), host.begin(),
                 [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; });
  if (host.starts_with('[') && host.ends_with(']'))
    host = host.substr(1, host.size() - 2);
  while (host.ends_with('.'))
    host.pop_back();
  return host;
}

} // namespace tutti::remote
