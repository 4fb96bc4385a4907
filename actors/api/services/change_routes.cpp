#include "actors/api/environments/store.hpp"
#include "actors/api/events/change_feed.hpp"
#include "actors/api/services/change_page.hpp"
#include "actors/api/services/routes.hpp"
#include "actors/http/errors.hpp"
#include "actors/http/filters.hpp"
#include "actors/security/authorization/checks.hpp"
#include "actors/security/projects/project_store.hpp"
#include "runtime/engine/bookkeeping/index/change_log.hpp"

#include <algorithm>
#include <mutex>

// `GET /changes`, the long poll behind the subscriptions of client libraries. A request without a
// cursor opens the change logs of its shards, which are not written until somebody subscribes, and
// returns the cursor of now. A request with a cursor returns the next page (change_page.cpp), or
// waits for one without holding a thread. A write to one of its shards wakes it. A tick each second
// notices the timeout, a lost client, and shards that have no replica on this node.
namespace tutti::http {

namespace {

using std::chrono::milliseconds;

/// One request for changes, from its arrival to its answer.
class change_poll : public std::enable_shared_from_this<change_poll> {
public:
  change_poll(deps_ptr deps, request req, responder to)
    : deps_(std::move(deps)),
      request_(std::move(req)),
      to_(std::move(to)) {}

  void begin() {
    filter_reader read{request_, deps_->now()};
    const auto& workflow = query_.runs.filter.workflow = read.text("workflow");
    query_.runs.filter.tag = read.text("tag");
    read.add_statuses(query_.runs);
    const auto project = read.text("project");
    query_.signals = read.flag("signals");
    query_.strict = read.flag("strict") || query_.signals || !project.empty();
    const auto encoded_cursor = read.text("cursor");
    const milliseconds wait{read.number("wait_ms", 0, 0, 60'000)};
    const auto shards = deps_->rows.shards;
    for (engine::shard_no shard = 0; shard < shards; ++shard)
      if (workflow.empty() || query_.signals
          || shard == shard_of(engine::workflow_entity(workflow), shards))
        cursor_[shard] = 0;
    if (!encoded_cursor.empty() && !read_cursor(encoded_cursor, query_.signals, cursor_))
      read.refuse("cursor", encoded_cursor,
                  "a cursor from a response with the same workflow and signals filters");
    auto ok = read.check();
    if (ok && !workflow.empty())
      ok = require(request_, {access::role::view, access::resource::workflow, workflow});
    if (ok && !project.empty())
      ok = select_project(project);
    if (!ok)
      return reply(to_, ok.error());
    if (encoded_cursor.empty())
      open_logs();
    else if (wait.count() == 0 || to_.begin_wait())
      wait_for_changes(wait);
  }

private:
  /// Limits the subscription to a project or, as in `sales@pr-42`, an environment. It fails for a
  /// project that is misspelled or cannot be viewed, which must not look like an idle one.
  status select_project(const std::string& name) {
    query_.project = model::base_project_of(name);
    auto& environment = request_.environment;
    if (environment.empty() && name != query_.project)
      environment = name;
    if (!environment.empty() && name != environment && name != model::base_project_of(environment))
      return bad_request("the project [" + name + "] does not have the selected environment ["
                         + environment + "]");
    const auto& selected = environment.empty() ? name : environment;
    TUTTI_TRY(require(request_, {access::role::view, access::resource::project, selected}));
    TUTTI_TRY(actors::require_project(*deps_->records, selected));
    return unit{};
  }

  /// Responds with the cursor of now, after opening the logs that are not being written yet. A log
  /// that is opened here starts after entry 0.
  void open_logs() {
    std::vector<engine::shard_no> closed;
    for (auto& [shard, seq] : cursor_) {
      const auto last = engine::last_change(deps_->rows.rows(shard));
      if (!last)
        return reply(to_, last.error());
      seq = last->value_or(0);
      const auto is_open = query_.signals ? engine::logs_signals(deps_->rows.rows(shard))
                                          : last->has_value();
      if (!is_open)
        return reply(to_, is_open.error());
      if (!*is_open)
        closed.push_back(shard);
    }
    if (closed.empty())
      return answer({});
    unopened_ = closed.size();
    for (const auto shard : closed)
      deps_->ask(engine::census_entity(shard),
                 engine::make_message(engine::open_change_log{.signals = query_.signals}),
                 [self = shared_from_this()](const result<engine::answer>& got) {
                   if (!got)
                     reply(self->to_, got.error());
                   else if (--self->unopened_ == 0)
                     self->answer({});
                 });
  }

  void wait_for_changes(milliseconds wait) {
    allowed_ = still_allowed(request_);
    deps_->changes->heads.add_waiter(this, [weak = weak_from_this()](engine::shard_no shard) {
      // The pause gathers a burst into one answer.
      const auto self = weak.lock();
      if (self && self->cursor_.contains(shard) && !self->woken_.exchange(true))
        self->deps_->later(milliseconds{5}, [self] { self->look(false); });
    });
    tick(wait);
  }

  /// Notices the end of the wait, of the node and of the client, and shards without a replica here.
  void tick(milliseconds left) {
    if (look(left.count() == 0 || deps_->node->ending() || to_.client_gone()))
      return;
    const auto pause = std::min(left, milliseconds{1000});
    deps_->later(pause, [self = shared_from_this(), rest = left - pause] { self->tick(rest); });
  }

  /// Reads a page, and responds if it has anything, or if this is the `last` look. Returns true
  /// once the request has its response.
  bool look(bool last) {
    const std::lock_guard guard{lock_};
    if (answered_)
      return true;
    woken_ = false;
    const auto session = deps_->read_session();
    // A caller who has lost the right gets nothing here, and the reason with the next request.
    const auto allowed = allowed_();
    auto page = allowed ? read_changes(*deps_, request_, query_, cursor_) : change_page{};
    if (allowed && !last && page && page->empty() && !page->more && !page->missed)
      return false;
    answered_ = true;
    deps_->changes->heads.remove_waiter(this);
    if (page)
      answer(std::move(*page));
    else
      reply(to_, page.error());
    return true;
  }

  void answer(change_page page) const {
    boost::json::object body{{"changes", std::move(page.changes)},
                             {"cursor", cursor_text(cursor_, query_.signals)},
                             {"missed", page.missed}};
    if (query_.signals)
      body["signals"] = std::move(page.signals);
    to_(json_response(body));
  }

  deps_ptr deps_;
  request request_;
  responder to_;
  change_query query_;
  std::function<bool()> allowed_;
  std::atomic<std::size_t> unopened_{0};
  std::atomic<bool> woken_{false};
  std::mutex lock_; ///< guards what follows, but for the keys of the cursor, which never change
  change_cursor cursor_;
  bool answered_ = false;
};

} // namespace

void add_change_routes(route_table& to, const deps_ptr& deps) {
  to.add(needs::filtered(access::resource::workflow),
         {"GET", "/api/v3/changes", [deps](request req, const responder& answer) {
            if (!deps->changes)
              return reply(answer, error{ec::unavailable, "this node has no change feed"});
            std::make_shared<change_poll>(deps, std::move(req), answer)->begin();
          }});
}

} // namespace tutti::http
