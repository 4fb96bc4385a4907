#include "actors/executors/kubernetes/pod_secret.hpp"

#include "runtime/base/base64.hpp"
#include "runtime/base/pod_layout.hpp"
#include "runtime/model/json.hpp"

#include <boost/json.hpp>

#include <algorithm>

// Builds the Kubernetes Secret that holds a pod's credentials, and edits the pod's manifest to
// refer to it, as variables or files. The manifest itself never holds a value, because more people
// can read pods than Secrets. The Secret is immutable and owned by its pod, so Kubernetes deletes
// both together. A log is masked with the values from that Secret, not the current ones, so a
// rotation during the step cannot expose the old value.
namespace tutti::remote {

namespace {

constexpr auto pod_secret_folder = "/var/run/secrets/tutti";
constexpr auto pod_secret_volume = "tutti-secrets";

void append_to_member(boost::json::value& object, const char* name, boost::json::object element) {
  auto& list = object.as_object()[name];
  (list.is_array() ? list.get_array() : list.emplace_array()).emplace_back(std::move(element));
}

boost::json::object variable_from_secret(const std::string& secret, const std::string& name,
                                         bool is_optional) {
  boost::json::object from;
  from["secretKeyRef"]
    = {{"name", secret.c_str()}, {"key", name.c_str()}, {"optional", is_optional}};
  return {{"name", name.c_str()}, {"valueFrom", std::move(from)}};
}

} // namespace

std::string pod_secret_name(const std::string& step_uuid) {
  return "tutti-" + step_uuid;
}

std::string pod_secret_json(const std::string& step_uuid, const engine::credentials& values) {
  boost::json::object out{{"apiVersion", "v1"}, {"kind", "Secret"}, {"immutable", true}};
  out["metadata"].emplace_object()["name"] = pod_secret_name(step_uuid);
  auto& data = out["data"].emplace_object();
  for (const auto* list : {&values.variables, &values.files})
    for (const auto& [name, value] : *list)
      data[name] = to_base64(value);
  return boost::json::serialize(out);
}

std::string pod_secret_owner_json(const std::string& pod, const std::string& uid) {
  boost::json::object out;
  out["metadata"].emplace_object();
  append_to_member(
    out["metadata"], "ownerReferences",
    {{"apiVersion", "v1"}, {"kind", "Pod"}, {"name", pod.c_str()}, {"uid", uid.c_str()}});
  return boost::json::serialize(out);
}

std::string with_pod_secret(const std::string& manifest, const std::string& step_uuid,
                            const model::secret_references& secrets) {
  auto pod = model::parse_text(manifest);
  if (!pod)
    return manifest;
  const auto secret = pod_secret_name(step_uuid);
  auto& spec = pod->as_object().at("spec");
  auto& container = spec.as_object().at("containers").as_array().at(0);
  boost::json::array files;
  for (const auto& [name, reference] : secrets) {
    if (reference.as != model::secret_form::file) {
      append_to_member(container, "env", variable_from_secret(secret, name, false));
      continue;
    }
    const auto path = std::string{pod_secret_folder} + "/" + name;
    append_to_member(container, "env", {{"name", name.c_str()}, {"value", path.c_str()}});
    files.emplace_back(boost::json::object{{"key", name.c_str()}, {"path", name.c_str()}});
  }
  // These are optional, because the Secret has them only with authentication enabled.
  for (const auto* name : {"TUTTI_TOKEN", "TUTTI_SERVER", "TUTTI_CA_PEM", "TUTTI_TLS_SERVER_NAME"})
    append_to_member(container, "env", variable_from_secret(secret, name, true));
  if (!files.empty()) {
    append_to_member(
      container, "volumeMounts",
      {{"name", pod_secret_volume}, {"mountPath", pod_secret_folder}, {"readOnly", true}});
    const boost::json::object source{{"secretName", secret.c_str()}, {"items", std::move(files)}};
    append_to_member(spec, "volumes", {{"name", pod_secret_volume}, {"secret", source}});
  }
  return model::to_text(*pod);
}

std::string with_pod_token(const std::string& manifest, const std::string& step_uuid) {
  auto pod = model::parse_text(manifest);
  if (!pod)
    return manifest;
  append_to_member(pod->at("spec").at("containers").at(0), "env",
                   variable_from_secret(pod_secret_name(step_uuid), pod_layout::token_variable,
                                        false));
  return model::to_text(*pod);
}

std::string with_default_environment(const std::string& manifest,
                                     const engine::default_environment& defaults) {
  if (defaults.empty())
    return manifest;
  auto pod = model::parse_text(manifest);
  if (!pod)
    return manifest;
  auto& container = pod->as_object().at("spec").as_object().at("containers").as_array().at(0);
  auto& list = container.as_object()["env"];
  auto& variables = list.is_array() ? list.get_array() : list.emplace_array();
  for (const auto& variable : defaults) {
    const auto has_name = [&](const boost::json::value& entry) {
      const auto* name = entry.is_object() ? entry.get_object().if_contains("name") : nullptr;
      return name && name->is_string() && name->get_string() == variable.first.c_str();
    };
    if (std::none_of(variables.begin(), variables.end(), has_name))
      variables.emplace_back(
        boost::json::object{{"name", variable.first.c_str()}, {"value", variable.second.c_str()}});
  }
  return model::to_text(*pod);
}

result<masker> pod_secret_masker(std::string_view secret_json,
                                 const model::secret_references& secrets) {
  const auto secret = model::parse_text(secret_json);
  const auto* data = secret && secret->is_object() ? secret->get_object().if_contains("data")
                                                   : nullptr;
  if (!data || !data->is_object())
    return error{ec::unavailable, "its Secret has no data"};
  std::vector<std::string> values;
  std::vector<std::string> names;
  for (const auto& x : data->get_object()) {
    const auto* reference = secrets.find(std::string_view{x.key()});
    if (!x.value().is_string() || (!reference && x.key() != "TUTTI_TOKEN")
        || (reference && !reference->mask.value_or(true)))
      continue;
    names.push_back(reference ? reference->secret : "TUTTI_TOKEN");
    auto value = from_base64(x.value().get_string().c_str()).value_or("");
    // The variable's prefix, such as "Bearer ", is not part of the secret.
    value.erase(0, reference && reference->prefix ? reference->prefix->size() : 0);
    values.push_back(std::move(value));
  }
  return masker{values, std::move(names)};
}

} // namespace tutti::remote
