#include "config/options/safety_rules.hpp"

#include "config/options/s3_location.hpp"
#include "runtime/base/list_text.hpp"

#include <fmt/core.h>

#include <array>

// The table of options whose defaults suit a first try, but not production. Each rule says when the
// option is unsafe, what the risk is, and either the safe value or advice. `--profile production`
// applies the safe values, and every new cluster stores those that are settings, except where the
// operator has set the option. `tutti admin doctor` reports what is still unsafe. All use this
// table, so none can choose a value that the doctor objects to.
namespace tutti::config {

namespace {

bool serves_plain_http(const node_options& node) {
  const auto& host = node.http.host;
  return node.tls_cert.empty() && node.trusted_proxies.empty() && !host.starts_with("127.")
         && host != "::1" && host != "localhost";
}

bool allows_any_host(const std::string& hosts) {
  return std::ranges::count(split_list(hosts), "*") > 0;
}

bool runs_sandboxes(const node_options& node) {
  return node.process_slots > 0 && node.sandbox != "off";
}

bool lacks_backup_encryption(const node_options& node) {
  if (!is_s3_url(node.backup_to))
    return false;
  const auto location = parse_s3_location(node.backup_to, node);
  return location && location->s3_encryption == "default";
}

bool lets_pods_wait_forever(const node_options& node) {
  const auto creates_pods = !node.kubernetes_api.empty() || !node.kubernetes_executor_image.empty();
  return creates_pods && node.kubernetes_api != "none" && node.kubernetes_schedule_timeout_ms == 0;
}

constexpr auto all_safety_rules = std::to_array<safety_rule>({
  {.option = "login",
   .is_unsafe = [](const auto& node) { return !node.is_executor() && !asks_for_login(node); },
   .risk = "every caller of the API, including each step, can run code and read secrets",
   .production_value = "required"},
  {.option = "tls-cert",
   .is_unsafe = serves_plain_http,
   .risk = "tokens and secrets cross the network in plain HTTP",
   .advice = "restart with --tls-cert and --tls-key"},
  {.option = "insecure",
   .is_unsafe = [](const auto& node) { return node.insecure; },
   .risk = "a local process can take the port of a stopped member, and receive its data",
   .advice = "restore a backup into a cluster without --insecure"},
  {.option = "oidc-required-claims",
   .is_unsafe =
     [](const auto& node) {
       return !node.oidc_issuer.empty() && node.oidc_required_claims.empty();
     },
   .risk = "any account at the OpenID Connect issuer can log in",
   .advice = "restart with --oidc-required-claims, such as hd=example.com"},
  {.option = "secret-key-file",
   .is_unsafe = [](const auto& node) { return node.secret_key_file.empty(); },
   .risk = "the key for secrets is missing, or is stored with the data that it protects",
   .advice = "restart with --secret-key-file outside the data directory; if there is no key yet, "
             "create one with 'tutti secret keygen'"},
  {.option = "blob-store",
   .is_unsafe = [](const auto& node) { return !node.listen.empty() && node.blob_store.empty(); },
   .risk = "steps cannot store files above 4 MiB",
   .advice = "restart with --blob-store s3://BUCKET/PREFIX, or a shared directory"},
  {.option = "backup-to",
   .is_unsafe = [](const auto& node) { return node.backup_to.empty(); },
   .risk = "the node takes no continuous backup",
   .advice = "restart with --backup-to s3://BUCKET/PREFIX, or a directory on other storage"},
  {.option = "s3-encryption",
   .is_unsafe = lacks_backup_encryption,
   .risk = "backups are unencrypted, unless the bucket encrypts by default",
   .advice
   = "add encryption=AES256 or encryption=aws:kms to the settings of --backup-to (MinIO needs a "
     "KMS for both); if the bucket encrypts by default, use --ignore s3-encryption"},
  {.option = "sandbox",
   .is_unsafe = [](const auto& node) { return node.process_slots > 0 && node.sandbox == "off"; },
   .risk = "steps can read the node's data and keys",
   .advice = "restart with --sandbox on, or with --process-slots 0 and executors"},
  {.option = "sandbox-memory",
   .is_unsafe
   = [](const auto& node) { return runs_sandboxes(node) && node.sandbox_memory_bytes == 0; },
   .risk = "one step can use all memory of the machine",
   .advice = "restart with --sandbox-memory, set to what the largest step needs"},
  {.option = "sandbox-pids",
   .is_unsafe = [](const auto& node) { return runs_sandboxes(node) && node.sandbox_pids == 0; },
   .risk = "one step can use all process IDs of the machine",
   .production_value = "4096"},
  {.option = "kubernetes-namespace",
   .is_unsafe =
     [](const auto& node) {
       return !node.kubernetes_executor_image.empty() && node.kubernetes_namespace.empty();
     },
   .risk = "the pods of steps have no namespace of their own",
   .advice = "grant the members their pod role in a new namespace, and restart with "
             "--kubernetes-namespace"},
  {.option = "kubernetes-schedule-timeout",
   .is_unsafe = lets_pods_wait_forever,
   .risk = "a pod that cannot be scheduled waits until its run times out",
   .production_value = "6h"},
  {.option = "smtp-hosts",
   .is_unsafe = [](const auto& node) { return allows_any_host(node.smtp_hosts); },
   .risk = "a mail hook can connect to any host, not only to smtp-relay",
   .production_value = ""},
  {.option = "http-step-hosts",
   .is_unsafe = [](const auto& node) { return allows_any_host(node.http_step_hosts); },
   .risk = "an HTTP step can call any host that the node reaches",
   .advice = "restart with a list of hosts in --http-step-hosts"},
  {.option = "audit",
   .is_unsafe = [](const auto& node) { return node.audit == "off"; },
   .risk = "changes and denied requests are not recorded",
   .production_value = "auto"},
  {.option = "environment",
   .is_unsafe = [](const auto& node) { return node.environment == "test"; },
   .risk = "expressions see the execution environment 'test'",
   .production_value = "prod"},
  {.option = "step-relay",
   .is_unsafe =
     [](const auto& node) {
       return node.is_executor() && !node.step_relay && node.step_server.empty();
     },
   .risk = "the API calls of steps fail when a member stops",
   .production_value = "true"},
  {.option = "drain-stops-steps",
   .is_unsafe = [](const auto& node) { return node.is_executor() && !node.drain_stops_steps; },
   .risk = "a stopped executor leaves its steps running",
   .production_value = "true"},
});

const option<node_options>& option_of_rule(const safety_rule& rule) {
  return *find_option(node_table(), rule.option);
}

bool takes_safe_value(const safety_rule& rule, const node_options& node) {
  return rule.production_value && !is_given(node, rule.option);
}

} // namespace

std::span<const safety_rule> safety_rules() {
  return all_safety_rules;
}

std::string remedy_of(const safety_rule& rule) {
  if (!rule.production_value)
    return std::string{rule.advice};
  const auto applies_to = option_of_rule(rule).applies_to;
  if (!is_settable(applies_to))
    return fmt::format("restart with --{}={}", rule.option, rule.production_value);
  return fmt::format("run 'tutti cluster set {}={}'{}", rule.option, rule.production_value,
                     is_live(applies_to) ? "" : ", and restart");
}

status apply_profile(node_options& options) {
  for (const auto& rule : all_safety_rules)
    if (options.profile == "production" && takes_safe_value(rule, options)
        && rule.is_unsafe(options) && !is_settable(option_of_rule(rule).applies_to))
      TUTTI_TRY(option_of_rule(rule).assign(options, rule.production_value));
  return unit{};
}

std::map<std::string, std::string> initial_settings(const node_options& options, bool is_cluster) {
  if (!is_cluster && options.profile != "production")
    return {};
  std::map<std::string, std::string> settings;
  for (const auto& rule : all_safety_rules)
    if (const auto& entry = option_of_rule(rule);
        takes_safe_value(rule, options) && is_settable(entry.applies_to)
        && entry.print(node_options{}) != rule.production_value)
      settings.emplace(rule.option, rule.production_value);
  // It leaves a member a minute to restart. A shorter lease is not unsafe, so there is no rule.
  if (options.profile == "production" && !is_given(options, "executor-lease"))
    settings.emplace("executor-lease", "2m");
  return settings;
}

bool profile_scales_replicas(const node_options& options) {
  // A restored node has the value of its backup, although no option sets it.
  return options.profile == "production" && !is_given(options, "replicas")
         && options.replicas == node_options{}.replicas;
}

} // namespace tutti::config
