#include "actors/worker/runner_loop.hpp"

#include "actors/worker/ended_runs.hpp"
#include "actors/worker/job_order.hpp"
#include "actors/worker/job_traces.hpp"
#include "actors/worker/outputs.hpp"
#include "actors/worker/process_tree.hpp"
#include "actors/worker/supervisor_process.hpp"
#include "actors/worker/tree_removal.hpp"
#include "runtime/base/log.hpp"

#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace tutti::worker {

using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t wake_id = 0;
constexpr auto first_pause = 2ms;
constexpr auto longest_pause = 500ms;
/// Longer than any line a supervisor sends; such a one is broken.
constexpr std::size_t line_max_bytes = report_max_bytes + 1024;
constexpr int stray_rounds = 50;
/// Short beside a lease: a job must not begin when other nodes may have given it up.
constexpr auto begin_patience = 10s;
/// A job whose folder cannot be read for so long is lost; sooner if it was told to end.
constexpr auto read_patience = 3600s;
constexpr auto ending_read_patience = 30s;
constexpr std::size_t unstored_max = 10'000;
constexpr std::size_t unstored_max_bytes = 2 * report_max_bytes;

std::int64_t int_of(const boost::json::object& from, const char* name) {
  const auto* value = from.if_contains(name);
  return value && value->is_int64() ? value->get_int64() : 0;
}

job_report lost_report(std::string why) {
  job_report report;
  report.result.how = job_result::outcome::lost;
  report.result.message = std::move(why);
  report.result.end_time = now_ms();
  return report;
}

job_report refused_report(std::string why) {
  auto report = lost_report(std::move(why));
  report.result.how = job_result::outcome::refused_to_start;
  return report;
}

/// Says nothing about what the file holds, or whether it exists.
bool is_read_failure(const error& why) {
  return why.code == ec::io || why.code == ec::unavailable || why.code == ec::disk_full;
}

/// The last words of a supervisor that could not do its work.
std::string complaint_of(const run_folder& folder) {
  constexpr std::size_t complaint_max_bytes = 64 << 10;
  auto text = folder.read(file_name::supervisor_log, complaint_max_bytes);
  if (!text || text->empty())
    return "its supervisor ended without a word";
  while (!text->empty() && text->back() == '\n')
    text->pop_back();
  return text->substr(text->rfind('\n') + 1);
}

} // namespace

runner_loop::runner_loop(const runner_options& options, runner_queue& queue, event_sink on_event)
  : options_(options),
    queue_(queue),
    on_event_(std::move(on_event)),
    supervisors_(options.step_binary) {}

status runner_loop::open() {
  epoll_.reset(::epoll_create1(EPOLL_CLOEXEC));
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = wake_id;
  if (!epoll_ || ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, queue_.wake.get(), &event) != 0)
    return io_error("cannot set up epoll", errno);
  return unit{};
}

void runner_loop::run() {
  std::array<epoll_event, 64> events{};
  for (;;) {
    const auto count = ::epoll_wait(epoll_.get(), events.data(), events.size(), wait_ms());
    bool go_on = true;
    for (int i = 0; i < count; ++i) {
      const auto id = events[static_cast<std::size_t>(i)].data.u64;
      if (id == wake_id)
        go_on = take_commands();
      else if (const auto found = jobs_.find(id); found != jobs_.end())
        hear(found->second);
    }
    report_ends();
    look_for_jobs();
    report_ends();
    supervisors_.tidy();
    if (!go_on)
      return;
  }
}

int runner_loop::wait_ms() const {
  auto until = supervisors_.next_tidy();
  for (const auto id : unlinked_)
    until = std::min(until, jobs_.at(id).look_at);
  if (until == time_point::max())
    return -1;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - clock::now()).count();
  return static_cast<int>(std::max<std::int64_t>(0, left));
}

std::string runner_loop::path_of(const std::string& step_uuid) const {
  return options_.runs_dir + "/" + step_uuid;
}

/// The folder is made if there is none, so that a verdict can be written down in it.
result<run_folder> runner_loop::find_or_create(const std::string& step_uuid) const {
  auto folder = ended_runs{options_.ended_dir}.open(options_.runs_dir, step_uuid);
  if (folder || folder.error().code != ec::not_found)
    return folder;
  return run_folder::create(path_of(step_uuid));
}

// -- commands -------------------------------------------------------------------------------------

bool runner_loop::take_commands() {
  std::uint64_t ignored = 0;
  [[maybe_unused]] const auto n = ::read(queue_.wake.get(), &ignored, sizeof ignored);
  std::vector<runner_command> commands;
  bool stopping = false;
  {
    const std::scoped_lock guard{queue_.mutex};
    commands.swap(queue_.commands);
    stopping = queue_.stopping;
  }
  for (auto& command : commands)
    std::visit([this](auto& one) { on(one); }, command);
  return !stopping;
}

void runner_loop::on(launch_job& command) {
  const auto& step_uuid = command.spec.step_uuid;
  if (const auto known = ids_.find(step_uuid); known != ids_.end()) {
    if (const auto started = jobs_.at(known->second).started)
      on_event_(step_uuid, *started);
    return;
  }
  auto& one = remember(step_uuid);
  one.launched = true;
  one.unstarted = std::move(command.spec);
  one.begin_by = clock::now() + begin_patience;
  look(one);
}

void runner_loop::on(attach_job& command) {
  if (const auto known = ids_.find(command.step_uuid); known != ids_.end()) {
    if (const auto started = jobs_.at(known->second).started)
      on_event_(command.step_uuid, *started);
    return;
  }
  remember(command.step_uuid);
}

void runner_loop::on(terminate_job& command) {
  const auto known = ids_.find(command.step_uuid);
  if (known == ids_.end())
    return;
  auto& one = jobs_.at(known->second);
  one.terminate_grace = command.grace_ms;
  one.told_to_end = true;
  tell_termination(one);
}

void runner_loop::on(keep_jobs&) {
  for (auto& [id, one] : jobs_)
    if (one.link)
      send_line(one.link, {{"op", "alive"}});
}

/// The job is looked for unless it gets a link.
runner_loop::job& runner_loop::remember(const std::string& step_uuid) {
  const auto id = next_id_++;
  ids_[step_uuid] = id;
  auto& one = jobs_[id];
  one.step_uuid = step_uuid;
  one.look_at = clock::now();
  one.pause = first_pause;
  unlinked_.push_back(id);
  return one;
}

/// False if its folder has to say what became of the job. Else it runs, waits for the next try, or
/// has ended.
bool runner_loop::try_to_begin(job& one) {
  if (!one.told_to_end && clock::now() < one.begin_by) {
    const auto begun = begin(one, *one.unstarted);
    one.refusal = begun ? "" : "step " + one.step_uuid + ": " + begun.error().message;
    const auto lacks_room = !begun && begun.error().code == ec::disk_full;
    // Its failure would only pass the slot to the next job, until the whole queue has failed.
    if (lacks_room && one.unstarted->limits.lease_ms == 0)
      one.begin_by = clock::now() + begin_patience;
    if (lacks_room || (!begun && begun.error().code == ec::unavailable))
      return true;
  }
  const auto repeated = one.unstarted->repeated;
  one.unstarted.reset();
  if (one.refusal.empty())
    return static_cast<bool>(one.link);
  // An earlier order may have started it.
  if (repeated)
    return false;
  // Written down if possible, so that no later order starts what was told as refused.
  if (!inspect(one))
    end(one, refused_report(one.refusal).result);
  return true;
}

/// Fills a folder under a spare name and then renames it, so a folder of an attempt is complete.
status runner_loop::publish_folder(const job_spec& spec) {
  const auto spare = queue_.spares.take();
  const auto path = spare ? *spare : queue_.spares.new_path();
  const auto folder = spare ? run_folder::open(path) : run_folder::create(path);
  auto done = folder
                ? write_job(spec, options_, *folder, spare ? folder_use::reused : folder_use::fresh)
                : folder.error();
  if (done && ::rename(path.c_str(), path_of(spec.step_uuid).c_str()) != 0)
    done = io_error("cannot make run folder " + path_of(spec.step_uuid), errno);
  if (done)
    return done;
  if (::rmdir(path.c_str()) != 0)
    (void)remove_tree(path);
  // A damaged spare folder is no reason to refuse the job.
  return spare ? publish_folder(spec) : done;
}

/// False if the job may have been started before.
result<bool> runner_loop::prepare_folder(const job_spec& spec) {
  std::unique_lock guard{queue_.folder_mutex};
  const auto folder = spec.repeated
                        ? ended_runs{options_.ended_dir}.open(options_.runs_dir, spec.step_uuid)
                        : run_folder::open(path_of(spec.step_uuid));
  if (folder) {
    if (auto unstarted = is_unstarted(*folder, spec.step_uuid, options_.boot_id);
        !unstarted || !*unstarted)
      return unstarted;
  } else if (folder.error().code == ec::conflict) {
    return false;
  } else if (folder.error().code != ec::not_found) {
    return folder.error();
  } else {
    guard.unlock();
  }
  if (auto written = folder ? write_job(spec, options_, *folder) : publish_folder(spec); !written)
    return written.error();
  return true;
}

status runner_loop::begin(job& one, const job_spec& spec) {
  const auto prepared = prepare_folder(spec);
  if (!prepared)
    return prepared.error();
  if (!*prepared) {
    // What became of the job is found out by looking.
    one.launched = false;
    return unit{};
  }
  auto started = supervisors_.assign(path_of(one.step_uuid));
  if (!started)
    return started.error();
  if (auto sent = spec.secrets.empty() ? unit{} : send_secrets(started->link, spec.secrets);
      !sent) {
    supervisors_.expect_exit(started->pid);
    return sent;
  }
  one.supervisor = started->pid;
  adopt_link(one, std::move(started->link));
  return unit{};
}

void runner_loop::adopt_link(job& one, unique_fd link) {
  const auto id = ids_.at(one.step_uuid);
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = id;
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, link.get(), &event) != 0)
    return;
  one.link = std::move(link);
  one.received.clear();
  std::erase(unlinked_, id);
  tell_termination(one);
}

void runner_loop::tell_termination(job& one) {
  if (!one.terminate_grace || !one.link)
    return;
  if (send_line(one.link, {{"op", "terminate"}, {"grace_ms", *one.terminate_grace}}))
    one.terminate_grace.reset();
}

// -- supervisors ----------------------------------------------------------------------------------

void runner_loop::hear(job& one) {
  const auto id = ids_.at(one.step_uuid);
  std::array<char, 16'384> bytes{};
  for (;;) {
    const auto n = ::recv(one.link.get(), bytes.data(), bytes.size(), MSG_DONTWAIT);
    if (n < 0 && errno == EINTR)
      continue;
    if (n < 0 && errno == EAGAIN)
      return;
    if (n <= 0 || one.received.size() > line_max_bytes)
      return lose_link(one);
    one.received.append(bytes.data(), static_cast<std::size_t>(n));
    for (auto line = one.received.find('\n'); line != std::string::npos;
         line = one.received.find('\n')) {
      const auto text = one.received.substr(0, line);
      one.received.erase(0, line + 1);
      take_line(one, text);
      if (!jobs_.contains(id) || !one.link)
        return;
    }
  }
}

void runner_loop::take_line(job& one, std::string_view line) {
  boost::json::parse_options options;
  options.allow_invalid_utf8 = true;
  boost::system::error_code failure;
  const auto value = boost::json::parse({line.data(), line.size()}, failure, {}, options);
  if (failure || !value.is_object())
    return;
  const auto& event = value.get_object();
  const auto* kind = event.if_contains("event");
  if (!kind || !kind->is_string())
    return;
  if (kind->get_string() == "started") {
    one.started = job_started{.pid = int_of(event, "pid"), .time = int_of(event, "time")};
    on_event_(one.step_uuid, *one.started);
  } else if (kind->get_string() == "ended") {
    // A result comes with the message only if it could not be stored.
    if (const auto* unstored = event.if_contains("result"))
      keep_unstored(one.step_uuid, boost::json::serialize(*unstored));
    take_end(one, event.contains("idle"));
  }
}

void runner_loop::keep_unstored(const std::string& step_uuid, std::string text) {
  unstored_bytes_ += text.size();
  unstored_.push_back({step_uuid, std::move(text)});
  while (unstored_.size() > unstored_max || unstored_bytes_ > unstored_max_bytes) {
    unstored_bytes_ -= unstored_.front().text.size();
    unstored_.pop_front();
  }
}

void runner_loop::take_end(job& one, bool idle) {
  if (idle && one.supervisor > 0
      && ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, one.link.get(), nullptr) == 0)
    supervisors_.keep({.pid = std::exchange(one.supervisor, -1), .link = std::move(one.link)});
  const auto folder = run_folder::open(path_of(one.step_uuid));
  const auto report = folder ? stored_report(one, *folder) : folder.error();
  // A job without a link gets a closer look.
  if (!report || !deliver(one, *folder, *report))
    lose_link(one);
}

void runner_loop::lose_link(job& one) {
  one.link.reset();
  one.received.clear();
  if (one.supervisor > 0)
    supervisors_.expect_exit(one.supervisor);
  // Our own supervisor has ended; another one may prefer another daemon, so no busy loop.
  one.look_at = clock::now() + (one.supervisor > 0 ? 0ms : first_pause);
  one.supervisor = -1;
  one.pause = first_pause;
  unlinked_.push_back(ids_.at(one.step_uuid));
}

// -- jobs without a supervisor to talk to ---------------------------------------------------------

void runner_loop::look_for_jobs() {
  const auto now = clock::now();
  // A copy, since jobs leave the list while it is walked.
  for (const auto id : std::vector<std::uint64_t>{unlinked_})
    if (auto& one = jobs_.at(id); one.look_at <= now)
      look(one);
}

void runner_loop::look(job& one) {
  one.look_at = clock::now() + one.pause;
  one.pause = std::min<std::chrono::milliseconds>(one.pause * 2, longest_pause);
  if (one.unstarted && try_to_begin(one))
    return;
  if (const auto seen = inspect(one); !seen)
    on_unreadable(one, seen.error());
}

/// Ends the job, links it, or finds that it lives. After an error it is as it was.
status runner_loop::inspect(job& one) {
  const std::scoped_lock guard{queue_.folder_mutex};
  const auto folder = find_or_create(one.step_uuid);
  if (!folder)
    return folder.error().code == ec::conflict ? end_from_pack(one) : folder.error();
  if (const auto report = stored_report(one, *folder))
    return deliver(one, *folder, *report);
  auto link = connect_supervisor(*folder);
  if (!link)
    return judge(one, *folder);
  one.unreadable_since.reset();
  adopt_link(one, std::move(*link));
  return unit{};
}

status runner_loop::end_from_pack(job& one) {
  const auto files = ended_runs{options_.ended_dir}.open_files(one.step_uuid);
  const auto text = files ? files->read(file_name::result, 0, report_max_bytes) : files.error();
  if (!text)
    return text.error();
  const auto report = decode_report(*text);
  end(one, report ? report->result : lost_report(report.error().message).result);
  return unit{};
}

void runner_loop::on_unreadable(job& one, const error& why) {
  if (!one.unreadable_since) {
    one.unreadable_since = clock::now();
    log::warning("run-not-readable", {{"step_uuid", one.step_uuid}, {"why", why.message}});
  }
  if (clock::now() - *one.unreadable_since
      >= (one.told_to_end ? ending_read_patience : read_patience))
    end(one, lost_report("step " + one.step_uuid + ": " + why.message).result);
}

/// Whoever has the lock decides; as long as a supervisor has it, the job is alive.
status runner_loop::judge(job& one, const run_folder& folder) {
  const auto lock = folder.lock();
  if (!lock)
    return lock.error().code == ec::conflict ? status{unit{}} : status{lock.error()};
  auto report = stored_report(one, folder);
  if (!report && report.error().code == ec::not_found) {
    report = deduce(one, folder);
    // If the disk refuses, it also refuses the mark that a supervisor needs to start the job.
    if (report)
      (void)folder.write(file_name::result, encode(*report), run_folder::durable::yes);
  }
  if (!report)
    return report.error();
  return deliver(one, folder, *report);
}

result<job_report> runner_loop::deduce(const job& one, const run_folder& folder) const {
  const auto text = folder.read(file_name::started, report_max_bytes);
  if (!text && is_read_failure(text.error()))
    return text.error();
  if (!text && text.error().code == ec::not_found) {
    const auto never = "step " + one.step_uuid + " was never started: ";
    if (!one.launched)
      return lost_report(
        "step " + one.step_uuid
        + " has left no trace of a start: it was never started, or the machine went down");
    return refused_report(one.refusal.empty() ? never + complaint_of(folder) : one.refusal);
  }
  auto report = lost_report("step " + one.step_uuid
                            + " was started, but its supervisor is gone and left no result");
  // Nobody has masked the output file, and a lost job has no outputs.
  report.file_text.emplace();
  const auto mark = text ? decode_mark(*text) : result<start_mark>{text.error()};
  if (mark)
    report.result.start_time = mark->time;
  const bool same_boot = !mark || mark->boot_id == options_.boot_id;
  if (same_boot && !kill_marked(environment_mark(folder), stray_rounds))
    report.result.message += "; some of its processes could not be killed";
  remove_traces(folder, one.step_uuid);
  return report;
}

// -- the end --------------------------------------------------------------------------------------

/// Fails with not_found if there is none. Only one that was read and makes no sense is a lost job.
result<job_report> runner_loop::stored_report(const job& one, const run_folder& folder) const {
  const auto kept = std::find_if(unstored_.begin(), unstored_.end(),
                                 [&](auto& x) { return x.step_uuid == one.step_uuid; });
  const auto text = kept != unstored_.end() ? result<std::string>{kept->text}
                                            : folder.read(file_name::result, report_max_bytes);
  if (!text && (text.error().code == ec::not_found || is_read_failure(text.error())))
    return text.error();
  auto report = text ? decode_report(*text) : result<job_report>{text.error()};
  if (!report)
    return lost_report(folder.path() + ": " + report.error().message);
  if (!report->step_uuid.empty() && report->step_uuid != one.step_uuid)
    return lost_report("step " + one.step_uuid + " left no result: the machine went down");
  return report;
}

status runner_loop::deliver(job& one, const run_folder& folder, const job_report& report) {
  auto outcome = report.result;
  const auto file = report.file_text ? *report.file_text
                                     : folder.read(file_name::output, report.output_max_bytes());
  // Other errors are the job's own doing: a link, or a file that the daemon may not read.
  if (!file && file.error().code == ec::unavailable)
    return file.error();
  auto outputs = merge_outputs(file, report);
  outcome.outputs_json = std::move(outputs.json);
  outcome.outputs_error = std::move(outputs.error);
  end(one, std::move(outcome));
  return unit{};
}

void runner_loop::end(job& one, job_result outcome) {
  const auto step_uuid = std::move(one.step_uuid);
  const auto id = ids_.at(step_uuid);
  if (one.supervisor > 0)
    supervisors_.expect_exit(one.supervisor);
  std::erase(unlinked_, id);
  ids_.erase(step_uuid);
  jobs_.erase(id);
  ended_.emplace_back(step_uuid, job_ended{std::move(outcome)});
}

void runner_loop::report_ends() {
  for (auto& [step_uuid, event] : ended_) {
    {
      // The place is free before the caller hears of it.
      const std::scoped_lock guard{queue_.mutex};
      queue_.active.erase(step_uuid);
    }
    on_event_(step_uuid, std::move(event));
  }
  ended_.clear();
}

} // namespace tutti::worker
