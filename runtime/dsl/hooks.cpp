#include "runtime/dsl/hooks.hpp"

#include "runtime/dsl/job_keys.hpp"
#include "runtime/dsl/short_forms.hpp"
#include "runtime/dsl/yaml_writer.hpp"

#include <algorithm>

namespace tutti::dsl {

namespace {

using word = std::string_view;

constexpr word hook_words[] = {"webhook", "chat", "mail", "job",   "message", "headers",
                               "subject", "from", "smtp", "retry", "timeout"};
constexpr word call_words[] = {"url", "message", "headers", "retry", "timeout"};
constexpr word mail_words[] = {"to", "message", "subject", "from", "smtp", "retry", "timeout"};

constexpr word webhook_job = R"yaml(
type: Http
hook_body<pmap>:
  text: *message
  status: ${run_status}
  workflow_id: ${workflow_id}
  "!workflow_instance_id<long>": workflow_instance_id
  "!workflow_run_id<long>": params.getFromInstance('workflow_run_id')
  failed_step: ${failed_step}
  failure_message: ${failure_message}
http: {url: *url, method: POST, headers: *headers, body: "${hook_body}"}
)yaml";

constexpr word chat_job = R"yaml(
type: Http
hook_body: {text: *message}
http: {url: *url, method: POST, headers: *headers, body: "${hook_body}"}
)yaml";

// Texts reach the script as variables, and headers lose their line ends, so none can add to them.
constexpr word mail_job = R"yaml(
type: Shell
env: {MAIL_TO: *to, MAIL_FROM: *from, MAIL_SUBJECT: *subject, MAIL_TEXT: *message, MAIL_SMTP: *smtp}
script: |
  set -ef
  line() { printf %s "$$1" | tr '\r\n' '  '; }
  from=$$(line "$${MAIL_FROM:-tutti@$$(uname -n)}")
  printf 'From: %s\nTo: %s\nSubject: %s\nDate: %s\n' "$$from" "$$(line "$$MAIL_TO")" \
    "$$(line "$$MAIL_SUBJECT")" "$$(date -R)" > mail.txt
  printf 'MIME-Version: 1.0\nContent-Type: text/plain; charset=utf-8\n\n%s\n' "$$MAIL_TEXT" >> mail.txt
  if [ -n "$$MAIL_SMTP" ]; then
    for to in $$(line "$$MAIL_TO" | tr , ' '); do set -- "$$@" --mail-rcpt "$$to"; done
    exec curl -sS --proto =smtp,smtps --ssl --crlf --url "$$MAIL_SMTP" --mail-from "$$from" "$$@" -T mail.txt
  fi
  PATH=$$PATH:/usr/sbin
  command -v sendmail > /dev/null && exec sendmail -t -i < mail.txt
  echo "this node has no sendmail: install one, or name a server with smtp: smtp://HOST" >&2
  exit 1
)yaml";

void move_all_to(node& x, place at) {
  x.at = at;
  for (auto& item : x.entries) {
    item.key.at = at;
    move_all_to(item.value, at);
  }
}

/// Fills one of the jobs above with the options of a message.
class message_job {
public:
  /// Options may stand beside the channel, or below it with the address as `url` or `to`.
  message_job(const node& hook, const entry& channel, const path& where, report& out)
    : channel_(channel),
      options_(channel.value),
      where_(where),
      out_(out) {
    if (options_.kind != node_kind::map)
      options_.entries.emplace_back(channel).key.text = address_key();
    refuse_other_keys(options_, known(), where_, out_);
    for (const auto& item : hook.entries)
      if (std::count(known().begin(), known().end(), item.key.text) > 0)
        options_.entries.push_back(item);
  }

  node make() {
    const auto address = text(address_key(), "");
    const auto fits = is_mail() ? address.find('@') != word::npos
                                : address.starts_with("http://") || address.starts_with("https://");
    if (!fits && address.find('$') == word::npos)
      out_.add(channel_.at(), where_,
               "found " + quoted(address) + ", expected "
                 + (is_mail() ? "an address such as team@example.com"
                              : "a URL that begins with https:// or http://"));
    const auto body = channel_.key.text == "chat" ? chat_job : webhook_job;
    const auto yaml = "anchors:\n- &" + std::string{address_key()} + " " + text_scalar(address)
                      + anchor("message", "${run_message}")
                      + anchor("subject", "${workflow_id}/${workflow_instance_id} ${run_status}")
                      + anchor("from", "") + anchor("smtp", "") + "\n- &headers " + headers()
                      + "\ntimeout: 1min\nretry: {errors: 2, platform: 2, backoff: 2s}"
                      + std::string{is_mail() ? mail_job : body};
    auto job = load_tree(yaml, out_).value_or(node{});
    std::erase_if(job.entries, [](const entry& x) { return x.key.text == "anchors"; });
    move_all_to(job, channel_.at());
    for (auto& item : job.entries)
      if (const auto* own = options_.find(item.key.text))
        item = *own;
    return job;
  }

private:
  bool is_mail() const { return channel_.key.text == "mail"; }

  std::span<const word> known() const {
    return is_mail() ? std::span<const word>{mail_words} : call_words;
  }

  word address_key() const { return known().front(); }

  std::string text(word key, word otherwise) const {
    const auto* item = options_.find(key);
    if (!item)
      return std::string{otherwise};
    if (key != "to")
      return member_reader{*item, path{where_, key}, out_}.text().value_or("");
    std::string all;
    for (const auto& x : one_or_many(item->value))
      all += (all.empty() ? "" : ", ") + x.text;
    return all;
  }

  std::string anchor(word key, word otherwise) const {
    return "\n- &" + std::string{key} + " " + text_scalar(text(key, otherwise));
  }

  std::string headers() const {
    std::string all = R"({<<: {Content-Type: application/json})";
    const path here{where_, "headers"};
    if (const auto* own = options_.find("headers");
        own && member_reader{*own, here, out_}.is(node_kind::map, "a map of texts"))
      for (const auto& x : own->value.entries)
        all += ", " + text_scalar(x.key.text, true) + ": "
               + text_scalar(member_reader{x, here, out_}.text().value_or(""), true);
    return all + "}";
  }

  const entry& channel_;
  node options_;
  const path& where_;
  report& out_;
};

bool is_channel(const entry& x) {
  const auto& key = x.key.text;
  return key == "webhook" || key == "chat" || key == "mail" || key == "job";
}

bool is_bare_job(const node& x) {
  const auto* type = x.find("type");
  return type && model::parse_step_type(type->value.text)
         && (x.find("id") || x.find("script") || x.find("command") || x.find("http"));
}

model::step hook_step(const entry& hook, node keys, const path& where, reading& in) {
  if (!keys.find("id")) {
    auto& id = keys.entries.emplace_back(entry{.key = hook.key, .value = hook.key});
    id.key.text = "id";
    for (int i = 2; in.job_ids.contains(id.value.text); ++i)
      id.value.text = hook.key.text + "_" + std::to_string(i);
  }
  auto step
    = read_job(model::step_kind::step, {.key = hook.key, .value = std::move(keys)}, where, in).step;
  step.runs_on = hook.key.text == "on_failure" ? model::run_result::failure
                                               : model::run_result::success;
  return step;
}

void read_hook(const entry& hook, const node& x, const path& where, reading& in,
               std::vector<model::step>& steps) {
  if (is_bare_job(x))
    return steps.push_back(hook_step(hook, x, where, in));
  if (std::none_of(x.entries.begin(), x.entries.end(), is_channel))
    in.out.add(x.at, where, "expected a map with webhook, chat, mail or job");
  const auto only_job = x.find("job") && std::ranges::count_if(x.entries, is_channel) == 1;
  if (!only_job)
    refuse_other_keys(x, hook_words, where, in.out);
  for (const auto& item : x.entries) {
    const path here{where, item.key.text};
    if (only_job && !is_channel(item))
      in.out.add(item.key.at, here, "found a key beside job; indent the keys of the job below it");
    else if (item.key.text == "job" && item.value.kind != node_kind::map)
      member_reader{item, here, in.out}.wrong(
        "the job itself, such as {type: shell, script: ./clean-up}");
    else if (is_channel(item))
      steps.push_back(hook_step(
        hook, item.key.text == "job" ? item.value : message_job{x, item, here, in.out}.make(), here,
        in));
  }
}

} // namespace

bool is_hook(const node& x) {
  if (!x.items.empty())
    return x.items.front().kind == node_kind::map;
  const auto is_switch = [](const entry& item) {
    return resolve(item.value).kind == scalar_kind::boolean;
  };
  return is_bare_job(x)
         || (has_only_keys(x, hook_words) && !has_only_keys(x, std::span{hook_words}.subspan(4))
             && std::none_of(x.entries.begin(), x.entries.end(), is_switch));
}

void read_hooks(const entry& item, const path& where, reading& in,
                std::vector<model::step>& steps) {
  constexpr std::size_t count_max = 20;
  const auto all = one_or_many(item.value);
  if (all.size() > count_max)
    return in.out.add(item.at(), where, "found more than " + std::to_string(count_max) + " items");
  for (std::size_t i = 0; i < all.size(); ++i)
    read_hook(item, all[i], item.value.items.empty() ? where : path{where, i}, in, steps);
}

} // namespace tutti::dsl
