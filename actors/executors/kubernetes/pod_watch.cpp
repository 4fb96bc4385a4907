#include "actors/executors/kubernetes/pod_watch.hpp"

#include "runtime/base/log.hpp"

#include <algorithm>

namespace tutti::remote {

namespace {

constexpr long status_ok = 200;
constexpr long status_gone = 410;
/// Between two watches, so that a server that ends each at once is not asked all the time.
constexpr std::chrono::milliseconds watch_pause{100};

} // namespace

std::chrono::milliseconds pause_before(const kube_link& link, int tries) {
  constexpr int doublings_max = 16;
  return std::min(link.pause_max, link.pause_min * (1 << std::clamp(tries - 1, 0, doublings_max)));
}

void pod_watch::begin() {
  if (runs_)
    return;
  runs_ = true;
  list_anew();
}

void pod_watch::end() {
  runs_ = false;
  ++life_;
  if (stream_ != 0)
    link_.cancel(std::exchange(stream_, 0));
}

std::function<void()> pod_watch::if_current(void (pod_watch::*what)()) {
  return [this, what, life = life_] {
    if (life == life_)
      (this->*what)();
  };
}

void pod_watch::list_anew() {
  ++list_;
  version_.clear();
  ask_page({});
}

void pod_watch::ask_page(const std::string& more) {
  link_.send(list_pods_request(link_.place, more),
             [this, life = life_](const result<http_response>& answer) {
               if (life == life_)
                 on_page(answer);
             });
}

void pod_watch::on_page(const result<http_response>& answer) {
  auto page = answer && answer->status == status_ok
                ? parse_pods(answer->body)
                : error{ec::unavailable, answer ? complaint(*answer) : answer.error().message};
  if (!page) {
    log::warning("pods-not-listed", {{"why", page.error().message}});
    return try_later();
  }
  // Later pages may be newer: what has changed since the first one is told again by the watch.
  if (version_.empty())
    version_ = page->version;
  for (const auto& x : page->items)
    to_.seen(x);
  if (!page->more.empty())
    return ask_page(page->more);
  failures_ = 0;
  to_.listed(list_);
  follow();
}

void pod_watch::follow() {
  reader_ = {};
  is_lost_ = false;
  stream_ = link_.stream(
    watch_pods_request(link_.place, version_),
    [this, life = life_](const std::string& text) {
      if (life != life_ || is_lost_)
        return;
      if (!reader_.feed(text, [this](const pod_change& x) { on_change(x); }))
        is_lost_ = true;
      if (is_lost_ && stream_ != 0)
        link_.cancel(stream_);
    },
    [this, life = life_](const result<http_response>& answer) {
      if (life == life_)
        on_end(answer);
    });
}

void pod_watch::on_change(const pod_change& x) {
  using kind = pod_change::kind_type;
  if (is_lost_)
    return;
  if (x.kind == kind::expired || x.kind == kind::broken) {
    is_lost_ = true;
    return;
  }
  version_ = x.pod.version;
  if (x.kind == kind::changed)
    to_.seen(x.pod);
  else if (x.kind == kind::gone)
    to_.gone(x.pod);
}

void pod_watch::on_end(const result<http_response>& answer) {
  stream_ = 0;
  const auto is_good = answer && answer->status == status_ok;
  if (is_lost_ || (answer && answer->status == status_gone))
    link_.later(watch_pause, if_current(&pod_watch::list_anew));
  else if (is_good)
    link_.later(watch_pause, if_current(&pod_watch::follow));
  else
    try_later();
}

void pod_watch::try_later() {
  link_.later(pause_before(link_, ++failures_), if_current(&pod_watch::list_anew));
}

} // namespace tutti::remote
