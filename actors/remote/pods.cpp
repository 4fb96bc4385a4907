#include "actors/remote/pods.hpp"

#include "actors/remote/pod_log.hpp"
#include "runtime/base/log.hpp"

#include <caf/typed_event_based_actor.hpp>

#include <deque>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

namespace tutti::remote {

namespace {

using phase = engine::pod_update::phase_type;

/// Tries to read a log, and to take a label away, while the API has trouble that may pass. With the
/// usual pauses they take ten minutes, which outlasts the restart of a control plane.
constexpr int tries_max = 16;
/// Tries to read a log that is refused: an API that has just started may not know its roles yet.
constexpr int log_refusals_max = 3;

/// The watch goes on for so long when no step waits: the next pod may come soon.
constexpr std::chrono::seconds idle_watch{60};

constexpr std::string_view not_readable = "n/a";

bool is_good(const result<http_response>& x) {
  return x && x->status >= 200 && x->status < 300;
}

/// The same request may succeed later. 401: tokens are renewed.
bool is_passing(const result<http_response>& x) {
  return !x || x->status == 401 || x->status == 408 || x->status == 429 || x->status >= 500;
}

std::string why(const result<http_response>& x) {
  return x ? complaint(*x) : x.error().message;
}

bool is_about_image(const std::string& reason) {
  return reason.starts_with("ErrImagePull") || reason.starts_with("ImagePullBackOff");
}

/// A pod that a step waits for.
struct awaited_pod {
  engine::entity_id step;
  std::uint64_t term = 0; ///< in which it was ordered
  std::string name;
  std::string manifest;     ///< until the pod is there
  std::string uid;          ///< once it is there
  std::uint64_t since = 0;  ///< lists after this one must have it
  std::uint64_t listed = 0; ///< the last list that had it, or after which the watch told of it
  bool removing = false;
  bool deleted = false; ///< the API has taken the order to delete it
  bool busy = false;    ///< an answer, or the end of a pause, will come
  bool reading = false; ///< it has ended, and its log comes
  int tries = 0;
  int log_refusals = 0;
  std::string refusal; ///< of the order, until it is known whether the pod is there all the same
  std::string told;    ///< the last reason to wait
  std::optional<engine::pod_update> end;
};

class pods : public wire::pods_actor::base {
public:
  using super = wire::pods_actor::base;

  pods(caf::actor_config& cfg, pods_deps deps)
    : super(cfg),
      deps_(std::move(deps)),
      link_(make_link()),
      watch_(link_,
             {[this](const pod_seen& x) { on_seen(x); }, [this](const pod_seen& x) { on_gone(x); },
              [this](std::uint64_t list) { on_listed(list); }}) {}

  behavior_type make_behavior() override {
    set_error_handler([](caf::error&) {
      // An error answer to a plain send is no reason to end.
    });
    return {
      [this](const wire::work& x) { on_work(x); },
      [](const wire::pod_event& x) { x.what(); },
    };
  }

  const char* name() const override { return "pods"; }

  void on_exit() override {
    watch_.end();
    pods_.clear();
    deps_ = {};
  }

private:
  using handler = void (pods::*)(const std::string& uuid, awaited_pod& x,
                                 const result<http_response>& answer);

  // -- the way to the API -------------------------------------------------------------------------

  /// Wraps what the client calls, so that it comes as a message.
  template <class Arg>
  auto as_message(std::function<void(const Arg&)> then) {
    return [to = caf::actor_cast<caf::actor>(this->address()), then = std::move(then)](auto&& x) {
      caf::anon_send(to, wire::pod_event{
                           [then, copy = Arg{std::forward<decltype(x)>(x)}] { then(copy); }});
    };
  }

  kube_link make_link() {
    kube_link out;
    out.place = deps_.place;
    out.pause_min = deps_.pause_min;
    out.pause_max = deps_.pause_max;
    out.send = [this](http_request what, kube_link::on_end then) {
      auto ended = as_message<result<http_response>>(std::move(then));
      if (auto sent = deps_.client->send(std::move(what), ended); !sent)
        ended(result<http_response>{sent.error()});
    };
    out.stream = [this](http_request what, kube_link::on_text take, kube_link::on_end then) {
      auto ended = as_message<result<http_response>>(std::move(then));
      auto sent = deps_.client->stream(std::move(what), as_message<std::string>(std::move(take)),
                                       ended);
      if (!sent)
        ended(result<http_response>{sent.error()});
      return sent ? *sent : http_client::call_id{0};
    };
    out.cancel = [this](http_client::call_id id) { deps_.client->cancel(id); };
    out.later = [this](std::chrono::milliseconds pause, std::function<void()> what) {
      delayed_send(this, pause, wire::pod_event{std::move(what)});
    };
    return out;
  }

  /// Sends a request about a pod; nothing comes of the answer if nobody waits for the pod then.
  void ask(const std::string& uuid, awaited_pod& x, http_request what, handler then) {
    x.busy = true;
    link_.send(std::move(what), [this, uuid, then](const result<http_response>& answer) {
      auto i = pods_.find(uuid);
      if (i == pods_.end())
        return;
      i->second.busy = false;
      // The watch may have told the end in the meantime.
      if (!i->second.end && !i->second.reading)
        (this->*then)(uuid, i->second, answer);
    });
  }

  // -- orders -------------------------------------------------------------------------------------

  void on_work(const wire::work& x) {
    if (auto* order = std::get_if<engine::run_pod>(x.what.get()))
      on_order(x, *order);
    else if (auto* last = std::get_if<engine::end_remote>(x.what.get()))
      last->remove ? on_remove(x, *last) : on_forget(*last);
  }

  void on_order(const wire::work& by, const engine::run_pod& order) {
    watch_.begin();
    auto [i, fresh] = pods_.try_emplace(order.step_uuid);
    auto& x = i->second;
    x.step = by.step;
    x.term = by.term;
    if (!fresh) {
      // Whoever leads the step now may not have heard it.
      if (x.end)
        tell(x, *x.end);
      else if (x.reading)
        tell_reading(i->first, x, "its log is being read");
      else if (!x.uid.empty())
        tell(x, news_of(i->first, phase::created));
      return;
    }
    x.name = order.name;
    if (!order.created)
      x.manifest = order.manifest_json;
    go_on(i->first, x);
  }

  void on_remove(const wire::work& by, const engine::end_remote& order) {
    watch_.begin();
    auto [i, fresh] = pods_.try_emplace(order.step_uuid);
    auto& x = i->second;
    x.step = by.step;
    x.term = by.term;
    if (fresh)
      x.name = order.pod;
    x.removing = true;
    if (x.end)
      tell(x, *x.end);
    else if (x.reading)
      end(x, news_of(i->first, phase::deleted)); // Nothing runs, and nobody wants its log.
    else
      go_on(i->first, x);
  }

  /// The end is recorded.
  void on_forget(const engine::end_remote& order) {
    auto gone = pods_.extract(order.step_uuid);
    if (gone && !gone.mapped().uid.empty() && !gone.mapped().deleted)
      release(gone.mapped().name, 1);
    if (pods_.empty())
      link_.later(idle_watch, [this] {
        if (pods_.empty())
          watch_.end();
      });
  }

  /// The pod stays for who wants to look at it; lists and watches have it no more.
  void release(const std::string& name, int attempt) {
    link_.send(release_pod_request(link_.place, name),
               [this, name, attempt](const result<http_response>& answer) {
                 if (is_passing(answer) && attempt < tries_max)
                   link_.later(pause_before(link_, attempt),
                               [this, name, attempt] { release(name, attempt + 1); });
               });
  }

  // -- one pod ------------------------------------------------------------------------------------

  void go_on(const std::string& uuid, awaited_pod& x) {
    if (x.busy || x.end || x.reading || x.deleted)
      return;
    if (x.removing && !x.uid.empty())
      ask(uuid, x, delete_pod_request(link_.place, x.name, x.uid), &pods::on_removed);
    else if (x.removing || x.manifest.empty())
      ask(uuid, x, get_pod_request(link_.place, x.name), &pods::on_looked);
    else
      ask(uuid, x, make_pod_request(link_.place, x.manifest), &pods::on_made);
  }

  void try_again(const std::string& uuid, awaited_pod& x, const std::string& reason) {
    tell_waiting(uuid, x, "Kubernetes does not answer, it is asked again: " + reason);
    x.busy = true;
    link_.later(pause_before(link_, ++x.tries), [this, uuid] {
      auto i = pods_.find(uuid);
      if (i == pods_.end())
        return;
      i->second.busy = false;
      // Whoever leads the step now has ordered the same.
      if (deps_.leads(i->second.step, i->second.term))
        go_on(uuid, i->second);
      else
        pods_.erase(i);
    });
  }

  void on_made(const std::string& uuid, awaited_pod& x, const result<http_response>& answer) {
    constexpr long status_conflict = 409;
    if (is_passing(answer) || is_write_conflict(*answer))
      return try_again(uuid, x, why(answer));
    if (answer->status == status_conflict)
      return ask(uuid, x, get_pod_request(link_.place, x.name), &pods::on_looked);
    auto made = is_good(answer) ? parse_pod(answer->body) : error{};
    if (made)
      return take(uuid, x, *made);
    // Quotas are checked before names, so a repeated order may be refused while its pod runs.
    x.refusal = "Kubernetes has refused its pod: " + why(answer);
    ask(uuid, x, get_pod_request(link_.place, x.name), &pods::on_looked);
  }

  /// The name is taken, or was.
  void on_looked(const std::string& uuid, awaited_pod& x, const result<http_response>& answer) {
    constexpr long status_not_found = 404;
    const auto refusal = std::exchange(x.refusal, {});
    if (is_passing(answer))
      return x.deleted ? look_later(uuid, pause_before(link_, ++x.tries))
                       : try_again(uuid, x, why(answer));
    auto found = is_good(answer) ? parse_pod(answer->body) : error{};
    const auto is_own = found && found->step_uuid == uuid;
    if (is_own)
      return take(uuid, x, *found);
    if (x.removing && (found || answer->status == status_not_found))
      return end(x, news_of(uuid, phase::deleted));
    if (!refusal.empty())
      return end(x, news_of(uuid, phase::refused, refusal));
    if (found)
      return end(x, news_of(uuid, phase::refused,
                            "There is a pod [" + x.name + "] already, of another attempt ["
                              + found->step_uuid + "]; its job_deduplication_key is the same"));
    if (answer->status != status_not_found)
      return end(x,
                 news_of(uuid, phase::refused, "Kubernetes has refused its pod: " + why(answer)));
    // A name of its own was taken by nobody else: the pod was there, and must not run twice.
    if (x.manifest.empty() || x.name == uuid)
      end(x, news_of(uuid, phase::gone, "Its pod was deleted by somebody else"));
    else
      try_again(uuid, x, "the pod that had the name is gone");
  }

  void on_removed(const std::string& uuid, awaited_pod& x, const result<http_response>& answer) {
    constexpr long status_not_found = 404;
    constexpr long status_conflict = 409;
    if (is_good(answer))
      x.deleted = true; // The watch tells when it has gone.
    else if (answer && (answer->status == status_not_found || answer->status == status_conflict))
      end(x, news_of(uuid, phase::deleted));
    else
      try_again(uuid, x, why(answer));
  }

  /// A pod of ours as it is now.
  void take(const std::string& uuid, awaited_pod& x, const pod_seen& now) {
    if (x.end || x.reading)
      return;
    if (x.uid.empty()) {
      x.since = watch_.list();
      x.uid = now.uid;
      x.manifest = {};
      x.tries = 0;
      tell(x, news_of(uuid, phase::created));
    }
    if (now.has_ended())
      on_end(uuid, x, now);
    else if (x.removing)
      go_on(uuid, x);
    else if (now.phase == pod_seen::phase_type::waiting)
      tell_waiting(uuid, x, now.message);
    else if (!std::exchange(x.told, {}).empty())
      tell(x, news_of(uuid, phase::running));
  }

  void on_end(const std::string& uuid, awaited_pod& x, const pod_seen& now) {
    if (x.removing)
      end(x, news_of(uuid, phase::deleted));
    else if (now.phase == pod_seen::phase_type::evicted)
      end(x, news_of(uuid, phase::gone, "Its pod was ended from outside: " + now.message));
    else if (now.phase == pod_seen::phase_type::rejected)
      end(x, news_of(uuid, phase::gone, "Kubernetes could not run its pod: " + now.message));
    else
      read_log(uuid, x, now);
  }

  // -- the log of a pod that has ended ------------------------------------------------------------

  void read_log(const std::string& uuid, awaited_pod& x, const pod_seen& now) {
    x.reading = true;
    x.tries = 0;
    tell_reading(uuid, x, "its log is being read");
    log_queue_.push_back(now);
    read_next_logs();
  }

  /// Null if nobody waits for the log any more.
  awaited_pod* reader_of(const pod_seen& now) {
    const auto i = pods_.find(now.step_uuid);
    return i != pods_.end() && i->second.reading && !i->second.end ? &i->second : nullptr;
  }

  void read_next_logs() {
    for (; !log_queue_.empty() && log_reads_ < deps_.log_reads_max; log_queue_.pop_front())
      if (reader_of(log_queue_.front()))
        request_log(log_queue_.front());
  }

  void request_log(const pod_seen& now) {
    ++log_reads_;
    auto text = std::make_shared<pod_log>();
    auto ended
      = as_message<result<http_response>>([this, now, text](const result<http_response>& answer) {
          --log_reads_;
          if (auto* x = reader_of(now))
            is_good(answer) ? end_with_log(*x, now, *text) : on_log_failed(*x, now, answer);
          read_next_logs();
        });
    // The log is the client's until its end has come.
    auto sent = deps_.client->stream(
      read_log_request(link_.place, now.name),
      [text](std::string_view bytes) { text->feed(bytes); }, ended);
    if (!sent)
      ended(result<http_response>{sent.error()});
  }

  void on_log_failed(awaited_pod& x, const pod_seen& now, const result<http_response>& answer) {
    // Whoever leads the step now reads the log, too, and may well reach the API.
    if (!deps_.leads(x.step, x.term)) {
      pods_.erase(now.step_uuid);
      return;
    }
    const auto may_pass = is_passing(answer);
    // With few descriptors the client has few streams; waiting for one is no failure of the API.
    const auto no_stream = !answer && answer.error().code == ec::overloaded;
    const auto tries = no_stream ? 1 : may_pass ? ++x.tries : ++x.log_refusals;
    if (tries >= (may_pass ? tries_max : log_refusals_max))
      return end_without_log(x, now, answer);
    if (const auto reason = "its log is asked for again: " + why(answer); reason != x.told)
      tell_reading(now.step_uuid, x, reason);
    link_.later(pause_before(link_, tries), [this, now] {
      log_queue_.push_back(now);
      read_next_logs();
    });
  }

  engine::pod_update end_of(const pod_seen& now) const {
    if (now.phase == pod_seen::phase_type::succeeded)
      return news_of(now.step_uuid, phase::succeeded);
    return news_of(now.step_uuid, phase::failed,
                   now.message.empty() ? "" : "Its pod has failed: " + now.message);
  }

  /// An outage that has cost the outputs fails the attempt. Where logs are forbidden or removed at
  /// once, each further attempt would end the same way, so the step only warns.
  void end_without_log(awaited_pod& x, const pod_seen& now, const result<http_response>& answer) {
    auto news = end_of(now);
    const auto loss
      = "The log of its pod cannot be read, so any outputs that it has printed are lost: "
        + why(answer);
    if (news.phase == phase::succeeded && is_passing(answer))
      return end(x, news_of(now.step_uuid, phase::gone, loss));
    news.last_lines = not_readable;
    news.warning = loss;
    end(x, std::move(news));
  }

  void end_with_log(awaited_pod& x, const pod_seen& now, const pod_log& text) {
    auto news = end_of(now);
    news.last_lines = text.last_lines();
    auto outputs = text.outputs();
    if (outputs)
      news.outputs_json = *std::move(outputs);
    else if (news.phase == phase::succeeded) {
      // A job whose outputs cannot be read has failed its contract.
      news.phase = phase::failed;
      news.message = "Its output data cannot be used: " + outputs.error().message;
    }
    end(x, std::move(news));
  }

  // -- what the watch tells -----------------------------------------------------------------------

  void on_seen(const pod_seen& now) {
    auto i = pods_.find(now.step_uuid);
    if (i == pods_.end())
      return;
    i->second.listed = watch_.list();
    take(i->first, i->second, now);
  }

  void on_gone(const pod_seen& last) {
    auto i = pods_.find(last.step_uuid);
    if (i == pods_.end())
      return;
    auto& x = i->second;
    // The answer that it was made is still on its way.
    if (x.uid.empty())
      return look(i->first, x);
    if (x.uid != last.uid)
      return;
    // Somebody cleans up quickly; the log may be gone, too.
    if (last.phase == pod_seen::phase_type::succeeded && !x.removing && !x.reading && !x.end)
      return read_log(i->first, x, last);
    on_missing(i->first, x);
  }

  /// What a whole list does not have is gone. A pod that was made meanwhile may also be newer than
  /// the list: one look tells.
  void on_listed(std::uint64_t list) {
    for (auto& [uuid, x] : pods_)
      if (x.uid.empty() || x.listed == list)
        continue;
      else if (x.since < list)
        on_missing(uuid, x);
      else
        look(uuid, x);
  }

  void look(const std::string& uuid, awaited_pod& x) {
    if (x.end || x.reading)
      return;
    if (x.busy)
      return look_later(uuid, link_.pause_min);
    ask(uuid, x, get_pod_request(link_.place, x.name), &pods::on_looked);
  }

  void look_later(const std::string& uuid, std::chrono::milliseconds pause) {
    link_.later(pause, [this, uuid] {
      if (auto i = pods_.find(uuid); i != pods_.end())
        look(uuid, i->second);
    });
  }

  void on_missing(const std::string& uuid, awaited_pod& x) {
    // What it came to is known.
    if (x.end || x.reading)
      return;
    x.deleted = true;
    end(x, x.removing ? news_of(uuid, phase::deleted)
                      : news_of(uuid, phase::gone, "Its pod was deleted by somebody else"));
  }

  // -- steps --------------------------------------------------------------------------------------

  engine::pod_update news_of(const std::string& uuid, phase what, std::string message = {}) const {
    engine::pod_update out;
    out.step_uuid = uuid;
    out.phase = what;
    out.time = deps_.now();
    out.message = std::move(message);
    return out;
  }

  void tell(const awaited_pod& x, const engine::pod_update& news) const {
    if (log::enabled(log::level::debug))
      log::debug("pod-news", {{"step", to_string(x.step)},
                              {"phase", std::to_string(static_cast<int>(news.phase))},
                              {"why", news.message}});
    deps_.tell(x.step, engine::make_message(news));
  }

  void tell_waiting(const std::string& uuid, awaited_pod& x, const std::string& reason) {
    if (reason.empty() || reason == x.told || (is_about_image(reason) && is_about_image(x.told)))
      return;
    x.told = reason;
    tell(x, news_of(uuid, phase::waiting, reason));
  }

  void tell_reading(const std::string& uuid, awaited_pod& x, const std::string& reason) {
    x.told = reason;
    auto news = news_of(uuid, phase::waiting, "it has ended; " + reason);
    news.has_ended = true;
    tell(x, news);
  }

  /// The step says when it has recorded the end. Until then it is told again: the word may have
  /// gone to a node that did not lead it.
  void end(awaited_pod& x, engine::pod_update news) {
    x.manifest = {};
    x.end = std::move(news);
    tell(x, *x.end);
    tell_again_later(x.end->step_uuid, 1);
  }

  void tell_again_later(const std::string& uuid, int times) {
    link_.later(10 * pause_before(link_, times), [this, uuid, times] {
      auto i = pods_.find(uuid);
      if (i == pods_.end() || !i->second.end)
        return;
      if (!deps_.leads(i->second.step, i->second.term)) {
        pods_.erase(i);
        return;
      }
      tell(i->second, *i->second.end);
      tell_again_later(uuid, times + 1);
    });
  }

  pods_deps deps_;
  kube_link link_;
  pod_watch watch_;
  std::unordered_map<std::string, awaited_pod> pods_; ///< by the uuid of the attempt
  std::deque<pod_seen> log_queue_;                    ///< ended pods whose logs wait for their turn
  std::size_t log_reads_ = 0;                         ///< under way
};

} // namespace

wire::pods_actor spawn_pods(caf::actor_system& system, pods_deps deps) {
  return system.spawn<pods>(std::move(deps));
}

} // namespace tutti::remote
