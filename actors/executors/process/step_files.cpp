#include "actors/executors/process/step_files.hpp"

#include "actors/executors/process/unique_fd.hpp"

#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <fcntl.h>

#include <chrono>

namespace tutti::worker {

namespace json = boost::json;

namespace {

struct limit_field {
  const char* name;
  std::int64_t job_limits::*member;
};

constexpr limit_field limit_fields[] = {
  {"segment_bytes", &job_limits::segment_bytes},
  {"log_max_bytes", &job_limits::log_max_bytes},
  {"output_max_chars", &job_limits::output_max_chars},
  {"orphan_grace_ms", &job_limits::orphan_grace_ms},
  {"lease_ms", &job_limits::lease_ms},
  {"memory_max_bytes", &job_limits::memory_max_bytes},
  {"cpu_max_seconds", &job_limits::cpu_max_seconds},
  {"file_max_bytes", &job_limits::file_max_bytes},
  {"open_file_max", &job_limits::open_file_max},
  {"open_file_soft_max", &job_limits::open_file_soft_max},
  {"umask", &job_limits::umask},
  {"graceful_stop_ms", &job_limits::graceful_stop_ms},
};

struct result_field {
  const char* name;
  std::int64_t job_result::*member;
};

constexpr result_field result_fields[] = {
  {"start_time", &job_result::start_time},
  {"end_time", &job_result::end_time},
  {"cpu_ms", &job_result::cpu_ms},
  {"max_rss_bytes", &job_result::max_rss_bytes},
  {"stdout_bytes", &job_result::stdout_bytes},
  {"stdout_dropped", &job_result::stdout_dropped},
  {"stderr_bytes", &job_result::stderr_bytes},
  {"stderr_dropped", &job_result::stderr_dropped},
  {"log_unwritten_bytes", &job_result::log_unwritten_bytes},
};

constexpr job_result::outcome outcomes[]
  = {job_result::outcome::exited, job_result::outcome::signalled, job_result::outcome::lost,
     job_result::outcome::refused_to_start};

// Jobs print and are given any bytes, so strings here need not be UTF-8.
result<json::object> parse_object(const char* what, std::string_view text) {
  json::parse_options options;
  options.allow_invalid_utf8 = true;
  boost::system::error_code failure;
  auto value = json::parse({text.data(), text.size()}, failure, {}, options);
  if (failure)
    return error{ec::corrupt, std::string{what} + " is not JSON: " + failure.message(), {}};
  if (!value.is_object())
    return error{ec::corrupt, std::string{what} + " is not a JSON object", {}};
  return std::move(value.get_object());
}

std::int64_t int_of(const json::object& from, const char* name, std::int64_t otherwise) {
  const auto* value = from.if_contains(name);
  return value && value->is_int64() ? value->get_int64() : otherwise;
}

std::string text_of(const json::object& from, const char* name) {
  const auto* value = from.if_contains(name);
  if (!value || !value->is_string())
    return {};
  const auto& text = value->get_string();
  return {text.data(), text.size()};
}

bool flag_of(const json::object& from, const char* name) {
  const auto* value = from.if_contains(name);
  return value && value->is_bool() && value->get_bool();
}

std::vector<std::string> texts_of(const json::object& from, const char* name) {
  std::vector<std::string> all;
  const auto* value = from.if_contains(name);
  if (!value || !value->is_array())
    return all;
  for (const auto& one : value->get_array())
    if (one.is_string())
      all.emplace_back(one.get_string().data(), one.get_string().size());
  return all;
}

json::array array_of(const std::vector<std::string>& all) {
  json::array array;
  array.reserve(all.size());
  for (const auto& one : all)
    array.emplace_back(one);
  return array;
}

template <class Take>
void for_objects_of(const json::object& from, const char* name, const Take& take) {
  if (const auto* value = from.if_contains(name); value && value->is_array())
    for (const auto& one : value->get_array())
      if (one.is_object())
        take(one.get_object());
}

void add_allocation(json::object& order, const job_allocation& allocated) {
  if (allocated.cpu_millis != 0)
    order["reserved_cpu_millis"] = allocated.cpu_millis;
  if (allocated.memory_mb != 0)
    order["reserved_memory_mb"] = allocated.memory_mb;
  if (allocated.gpus.empty())
    return;
  auto& gpus = order["gpus"].emplace_array();
  for (const auto number : allocated.gpus)
    gpus.push_back(json::object{{"number", number}});
}

job_allocation decode_allocation(const json::object& order) {
  job_allocation allocated{.cpu_millis = int_of(order, "reserved_cpu_millis", 0),
                           .memory_mb = int_of(order, "reserved_memory_mb", 0)};
  for_objects_of(order, "gpus",
                 [&](const auto& gpu) { allocated.gpus.push_back(int_of(gpu, "number", -1)); });
  return allocated;
}

json::object encode_plan(const sandbox_plan& plan) {
  json::array groups;
  for (const auto gid : plan.groups)
    groups.push_back(json::object{{"gid", gid}});
  json::array mounts;
  for (const auto& x : plan.mounts)
    mounts.push_back(
      json::object{{"source", x.source}, {"target", x.target}, {"writable", x.writable}});
  json::array limits;
  for (const auto& x : plan.limits)
    limits.push_back(json::object{
      {"controller", x.controller}, {"value", x.value}, {"parent", x.parent}, {"v2", x.v2}});
  return {{"uid", plan.uid},
          {"gid", plan.gid},
          {"groups", std::move(groups)},
          {"network", plan.network},
          {"mounts", std::move(mounts)},
          {"hidden", array_of(plan.hidden)},
          {"limits", std::move(limits)},
          {"image", plan.image},
          {"podman", plan.podman},
          {"podman_env", array_of(plan.podman_env)},
          {"runc", plan.runc},
          {"default_env", array_of(plan.default_env)}};
}

sandbox_plan decode_plan(const json::object& from) {
  sandbox_plan plan{.uid = int_of(from, "uid", -1),
                    .gid = int_of(from, "gid", -1),
                    .network = flag_of(from, "network"),
                    .hidden = texts_of(from, "hidden"),
                    .image = text_of(from, "image"),
                    .podman = text_of(from, "podman"),
                    .podman_env = texts_of(from, "podman_env"),
                    .runc = text_of(from, "runc"),
                    .default_env = texts_of(from, "default_env")};
  for_objects_of(from, "groups",
                 [&](const auto& x) { plan.groups.push_back(int_of(x, "gid", -1)); });
  for_objects_of(from, "mounts", [&](const auto& x) {
    plan.mounts.push_back({text_of(x, "source"), text_of(x, "target"), flag_of(x, "writable")});
  });
  for_objects_of(from, "limits", [&](const auto& x) {
    plan.limits.push_back(
      {text_of(x, "controller"), int_of(x, "value", 0), text_of(x, "parent"), flag_of(x, "v2")});
  });
  return plan;
}

json::object encode_warm_start(const warm_start& warm) {
  return {{"scope", warm.scope},
          {"job_variables", array_of(warm.job_variables)},
          {"parent_modules", array_of(warm.parent_modules)},
          {"job_modules", array_of(warm.job_modules)},
          {"bundle", warm.bundle},
          {"session", warm.session},
          {"session_memory_bytes", warm.session_memory_bytes},
          {"has_no_job", warm.has_no_job}};
}

warm_start decode_warm_start(const json::object& from) {
  return {.scope = text_of(from, "scope"),
          .job_variables = texts_of(from, "job_variables"),
          .parent_modules = texts_of(from, "parent_modules"),
          .job_modules = texts_of(from, "job_modules"),
          .bundle = text_of(from, "bundle"),
          .session = text_of(from, "session"),
          .session_memory_bytes = int_of(from, "session_memory_bytes", 0),
          .has_no_job = flag_of(from, "has_no_job")};
}

} // namespace

std::string secret_folder(const step_order& order) {
  return order.sandbox ? std::string{sandbox_folder} + "/secrets"
                       : "/dev/shm/tutti-" + order.step_uuid;
}

std::string encode(const job_secrets& secrets) {
  const auto named = [](const auto& pairs) {
    json::array all;
    for (const auto& [name, value] : pairs)
      all.push_back(json::object{{"name", name}, {"value", value}});
    return all;
  };
  return json::serialize(json::object{{"variables", named(secrets.variables)},
                                      {"files", named(secrets.files)},
                                      {"masked", array_of(secrets.masked)},
                                      {"masked_names", array_of(secrets.masked_names)}});
}

result<job_secrets> decode_secrets(std::string_view text) {
  const auto object = parse_object("the message with the job's secrets", text);
  if (!object)
    return object.error();
  const auto named = [&](const char* member) {
    std::vector<std::pair<std::string, std::string>> all;
    for_objects_of(*object, member, [&](const auto& x) {
      all.emplace_back(text_of(x, "name"), text_of(x, "value"));
    });
    return all;
  };
  return job_secrets{named("variables"), named("files"), texts_of(*object, "masked"),
                     texts_of(*object, "masked_names")};
}

std::string_view to_string(job_result::outcome how) {
  switch (how) {
    case job_result::outcome::exited:
      return "exited";
    case job_result::outcome::signalled:
      return "signalled";
    case job_result::outcome::lost:
      return "lost";
    case job_result::outcome::refused_to_start:
      return "refused_to_start";
  }
  return "lost";
}

std::string encode(const step_order& order) {
  json::object limits;
  for (const auto& field : limit_fields)
    limits[field.name] = order.limits.*field.member;
  json::object object;
  object["step_uuid"] = order.step_uuid;
  object["argv"] = array_of(order.argv);
  object["env"] = array_of(order.env);
  object["working_dir"] = order.working_dir;
  object["grace_ms"] = order.grace_ms;
  object["limits"] = std::move(limits);
  object["time"] = order.time;
  object["boot_id"] = order.boot_id;
  object["reused_folder"] = order.reused_folder;
  if (order.sandbox)
    object["sandbox"] = encode_plan(*order.sandbox);
  if (!order.file_plan.empty())
    object["file_plan"] = order.file_plan;
  if (!order.fallback_argv.empty())
    object["fallback_argv"] = array_of(order.fallback_argv);
  if (order.has_secrets)
    object["has_secrets"] = true;
  add_allocation(object, order.allocated);
  if (order.warm)
    object["warm"] = encode_warm_start(*order.warm);
  return json::serialize(object);
}

result<step_order> decode_order(std::string_view text) {
  auto object = parse_object("spec.json", text);
  if (!object)
    return object.error();
  step_order order;
  order.step_uuid = text_of(*object, "step_uuid");
  order.argv = texts_of(*object, "argv");
  order.fallback_argv = texts_of(*object, "fallback_argv");
  order.env = texts_of(*object, "env");
  order.working_dir = text_of(*object, "working_dir");
  order.grace_ms = int_of(*object, "grace_ms", 0);
  order.time = int_of(*object, "time", 0);
  order.boot_id = text_of(*object, "boot_id");
  order.reused_folder = flag_of(*object, "reused_folder");
  order.has_secrets = flag_of(*object, "has_secrets");
  order.file_plan = text_of(*object, "file_plan");
  order.allocated = decode_allocation(*object);
  if (const auto* plan = object->if_contains("sandbox"); plan && plan->is_object())
    order.sandbox = decode_plan(plan->get_object());
  if (const auto* warm = object->if_contains("warm"); warm && warm->is_object())
    order.warm = decode_warm_start(warm->get_object());
  if (const auto* limits = object->if_contains("limits"); limits && limits->is_object())
    for (const auto& field : limit_fields)
      order.limits.*field.member = int_of(limits->get_object(), field.name,
                                          order.limits.*field.member);
  if (order.argv.empty())
    return error{ec::corrupt, "spec.json of step " + order.step_uuid + " has no argv", {}};
  return order;
}

std::string encode(const start_mark& mark) {
  json::object object;
  object["time"] = mark.time;
  object["boot_id"] = mark.boot_id;
  return json::serialize(object);
}

result<start_mark> decode_mark(std::string_view text) {
  auto object = parse_object("started.json", text);
  if (!object)
    return object.error();
  return start_mark{int_of(*object, "time", 0), text_of(*object, "boot_id")};
}

std::string encode(const job_report& report) {
  json::object object;
  object["outcome"] = to_string(report.result.how);
  object["exit_code"] = report.result.exit_code;
  object["signal"] = report.result.signal;
  object["terminated"] = report.result.terminated;
  object["message"] = report.result.message;
  if (!report.result.reason.empty())
    object["reason"] = report.result.reason;
  if (!report.result.excerpt.empty())
    object["excerpt"] = report.result.excerpt;
  if (report.result.out_of_memory)
    object["out_of_memory"] = true;
  if (!report.result.failure_log.empty())
    object["failure_log"] = report.result.failure_log;
  for (const auto& field : result_fields)
    object[field.name] = report.result.*field.member;
  if (report.result.external_id)
    object["external_id"] = *report.result.external_id;
  if (report.token_text)
    object["token_text"] = *report.token_text;
  object["token_text_too_large"] = report.token_text_too_large;
  object["output_max_chars"] = report.output_max_chars;
  object["step_uuid"] = report.step_uuid;
  if (!report.result.outputs_error.empty())
    object["outputs_error"] = report.result.outputs_error;
  if (report.file_text)
    object["file_text"] = *report.file_text;
  if (!report.result.masked_outputs.empty()) {
    auto& masked = object["masked_outputs"].emplace_array();
    for (const auto& x : report.result.masked_outputs)
      masked.push_back(json::object{{"key", x.key}, {"member", x.member}, {"secret", x.secret}});
  }
  return json::serialize(object);
}

result<job_report> decode_report(std::string_view text) {
  auto object = parse_object("result.json", text);
  if (!object)
    return object.error();
  job_report report;
  const auto name = text_of(*object, "outcome");
  bool known = false;
  for (auto how : outcomes)
    if (to_string(how) == name) {
      report.result.how = how;
      known = true;
    }
  if (!known)
    return error{ec::corrupt, "result.json has the unknown outcome '" + name + "'", {}};
  report.result.exit_code = static_cast<int>(int_of(*object, "exit_code", 0));
  report.result.signal = static_cast<int>(int_of(*object, "signal", 0));
  report.result.terminated = flag_of(*object, "terminated");
  report.result.message = text_of(*object, "message");
  report.result.reason = text_of(*object, "reason");
  report.result.excerpt = text_of(*object, "excerpt");
  report.result.out_of_memory = object->contains("out_of_memory");
  report.result.failure_log = text_of(*object, "failure_log");
  for (const auto& field : result_fields)
    report.result.*field.member = int_of(*object, field.name, 0);
  if (object->contains("external_id"))
    report.result.external_id = text_of(*object, "external_id");
  if (object->if_contains("token_text"))
    report.token_text = text_of(*object, "token_text");
  report.token_text_too_large = flag_of(*object, "token_text_too_large");
  report.output_max_chars = int_of(*object, "output_max_chars", report.output_max_chars);
  report.step_uuid = text_of(*object, "step_uuid");
  report.result.outputs_error = text_of(*object, "outputs_error");
  if (object->if_contains("file_text"))
    report.file_text = text_of(*object, "file_text");
  for_objects_of(*object, "masked_outputs", [&](const auto& x) {
    report.result.masked_outputs.push_back(
      {text_of(x, "key"), text_of(x, "member"), text_of(x, "secret")});
  });
  return report;
}

bool was_quick(const job_result& ended) {
  return ended.how == job_result::outcome::exited && !ended.terminated
         && ended.end_time - ended.start_time < quick_job_ms;
}

std::int64_t now_ms() {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

std::string read_boot_id() {
  unique_fd file{::open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC)};
  char text[64];
  const auto n = file ? ::read(file.get(), text, sizeof text) : -1;
  std::string id{text, n > 0 ? static_cast<std::size_t>(n) : 0};
  while (!id.empty() && id.back() == '\n')
    id.pop_back();
  return id;
}

} // namespace tutti::worker
