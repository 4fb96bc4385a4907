#include "runtime/engine/source/decode.hpp"

#include "runtime/engine/signal/match.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/signals/signal_flaws.hpp"

#include <boost/json.hpp>

#include <fmt/core.h>

#include <charconv>

namespace tutti::engine {

namespace {

constexpr std::size_t source_id_bytes_max = 256;
constexpr std::size_t unreadable_bytes_kept = 4096;
constexpr std::size_t object_key_bytes_max = 1024;

const boost::json::value* value_at(const boost::json::value& root, std::string_view pointer) {
  boost::system::error_code failure;
  return root.find_pointer(pointer, failure);
}

/// Unlike `parse_text`, it rejects text after the value, which would be lost silently.
result<boost::json::value> parse_message_body(std::string_view body) {
  if (constexpr std::string_view bom = "\xEF\xBB\xBF"; body.starts_with(bom))
    body.remove_prefix(bom.size());
  boost::system::error_code failure;
  boost::json::parse(body, failure);
  if (failure)
    return bad_request("the body is not one JSON value in UTF-8: " + failure.message());
  return model::parse_text(body);
}

std::string url_decoded(std::string_view text, bool plus_is_space) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto digits = text.substr(i + 1, 2);
    const auto* end = digits.data() + digits.size();
    unsigned byte = 0;
    if (text[i] == '%' && digits.size() == 2
        && std::from_chars(digits.data(), end, byte, 16).ptr == end) {
      out += static_cast<char>(byte);
      i += 2;
    } else {
      out += plus_is_space && text[i] == '+' ? ' ' : text[i];
    }
  }
  return out;
}

/// The attributes of a CloudEvent in binary mode. HTTP writes `ce-id`, and Kafka `ce_id`.
boost::json::object cloud_event_headers(const source_message& delivered) {
  boost::json::object attributes;
  for (const auto& [name, value] : delivered.headers)
    if (name.starts_with("ce-") || name.starts_with("ce_"))
      attributes[name.substr(3)] = name[2] == '-' ? url_decoded(value, false) : value;
  return attributes;
}

result<model::signal_value> source_param(std::string_view name, const boost::json::value& value) {
  if (value.is_int64())
    return model::signal_value{value.get_int64()};
  if (value.is_null() || value.is_structured())
    return bad_request(fmt::format("param [{}] is not a string, a number or a boolean", name));
  return model::signal_value{scalar_at(value, "")};
}

} // namespace

boost::json::object settings_of(const model::source& definition) {
  auto parsed = model::parse_text(definition.settings);
  return parsed && parsed->is_object() ? std::move(parsed->get_object()) : boost::json::object{};
}

std::string scalar_at(const boost::json::value& root, std::string_view pointer) {
  const auto* value = value_at(root, pointer);
  if (!value || value->is_null() || value->is_structured())
    return {};
  return value->is_string() && model::exact_digits(*value).empty()
           ? std::string{value->get_string()}
           : model::to_text(*value);
}

source_decoder::source_decoder(const model::source& definition, bool restricts_params,
                               commit_source& out)
  : definition_(definition),
    restricts_params_(restricts_params && !definition.trusted),
    out_(out),
    settings_(settings_of(definition)) {
  if (const auto* text = settings_.if_contains("pattern"))
    if (auto pattern = model::key_pattern::parse(scalar_at(*text, "")))
      pattern_ = std::move(*pattern);
}

void source_decoder::add_message(const source_message& delivered) {
  const auto& id = delivered.id;
  const auto format = scalar_at(settings_["format"], "");
  const auto body = parse_message_body(delivered.body);
  if (auto event = cloud_event_headers(delivered);
      format == "cloudevents" && event.contains("id")) {
    // In binary mode, the data may be of any type.
    if (body)
      event["data"] = *body;
    return add_cloud_event(id, boost::json::value(std::move(event)));
  }
  if (!body)
    return add_unreadable(id, body.error().message, delivered.body);
  if (format == "s3")
    return add_s3_notification(id, *body);
  const auto add_one = format == "cloudevents" ? &source_decoder::add_cloud_event
                                               : &source_decoder::add_json;
  const auto* batch = definition_.type == model::webhook_source_type ? body->if_array() : nullptr;
  if (!batch)
    return (this->*add_one)(id, *body);
  for (std::size_t i = 0; i < batch->size() && i <= source_events_max; ++i)
    (this->*add_one)(fmt::format("{}/{}", id, i), (*batch)[i]);
}

void source_decoder::add_json(const std::string& id, const boost::json::value& body) {
  if (!body.is_object())
    return add_unreadable(id, "expected a JSON object", model::to_text(body));
  boost::json::object params;
  if (!settings_.contains("params"))
    for (const auto& field : body.get_object())
      if (!field.value().is_null() && !field.value().is_structured())
        params[field.key()] = field.value();
  add_selected(id, std::move(params), body);
}

void source_decoder::add_cloud_event(const std::string& id, const boost::json::value& event) {
  boost::json::object params;
  for (const std::string name : {"id", "source", "type", "specversion"})
    if (scalar_at(event, "/" + name).empty())
      return add_unreadable(id, "the CloudEvent has no attribute [" + name + "]",
                            model::to_text(event));
  for (const std::string name : {"source", "type", "subject"})
    if (const auto text = scalar_at(event, "/" + name); !text.empty())
      params[name] = text;
  add_selected(scalar_at(event, "/source") + " " + scalar_at(event, "/id"), std::move(params),
               event);
}

void source_decoder::add_s3_notification(const std::string& id, const boost::json::value& body) {
  // SNS wraps the notification in a string.
  const auto unwrapped = parse_message_body(scalar_at(body, "/Message"));
  const auto& notification = unwrapped ? *unwrapped : body;
  if (scalar_at(notification, "/Event") == "s3:TestEvent")
    return;
  const auto* records = value_at(notification, "/Records");
  if (!records || !records->is_array() || records->get_array().size() > source_events_max)
    return add_unreadable(
      id, fmt::format("expected an S3 notification with at most {} Records", source_events_max),
      model::to_text(body));
  for (const auto& record : records->get_array())
    add_s3_record(id, record);
}

void source_decoder::add_s3_record(const std::string& id, const boost::json::value& record) {
  const auto event_name = scalar_at(record, "/eventName");
  const auto bucket = scalar_at(record, "/s3/bucket/name");
  const auto key = url_decoded(scalar_at(record, "/s3/object/key"), true);
  if (event_name.empty() || bucket.empty() || key.empty() || key.size() > object_key_bytes_max)
    return add_unreadable(id, "expected an S3 record with eventName, bucket name and object key",
                          model::to_text(record));
  // MinIO also reports changes of tags and retention as ObjectCreated.
  const auto is_upload = event_name.find("ObjectCreated:") != std::string::npos
                         && !event_name.ends_with("Tagging") && !event_name.ends_with("Retention")
                         && !event_name.ends_with("LegalHold") && !key.ends_with('/');
  const auto captures = pattern_ ? pattern_->match(key) : model::key_pattern::captures{};
  if (!is_upload || !captures)
    return;
  const auto* size = value_at(record, "/s3/object/size");
  const auto path = fmt::format("s3://{}/{}", bucket, key);
  boost::json::object params{{"bucket", bucket},
                             {"key", key},
                             {"path", path},
                             {"size", size && size->is_int64() ? size->get_int64() : 0},
                             {"etag", scalar_at(record, "/s3/object/eTag")}};
  for (const auto& [name, value] : *captures)
    params[name] = value;
  std::string version;
  for (const auto* field : {"/s3/object/sequencer", "/s3/object/versionId", "/s3/object/eTag"})
    if (version.empty())
      version = scalar_at(record, field);
  add_selected(path + " " + version, std::move(params), record);
}

void source_decoder::add_selected(std::string id, boost::json::object params,
                                  const boost::json::value& body) {
  const auto reject = [&](const std::string& cause) {
    add_unreadable(id, cause, model::to_text(body));
  };
  if (const auto* pointer = settings_.if_contains("id")) {
    auto selected = scalar_at(body, scalar_at(*pointer, ""));
    if (selected.empty())
      return reject("there is no ID at " + scalar_at(*pointer, ""));
    id = std::move(selected);
  }
  if (const auto* pointers = settings_.if_contains("params"); pointers && pointers->is_object())
    for (const auto& param : pointers->get_object()) {
      const auto pointer = scalar_at(param.value(), "");
      const auto* value = value_at(body, pointer);
      if (!value)
        return reject(
          fmt::format("there is no value at {} for param [{}]", pointer, param.key_c_str()));
      params[param.key()] = *value;
    }
  if (const auto added = add(id, params, &body); !added)
    reject(added.error().message);
}

void source_decoder::add_event(const boost::json::value& event) {
  const auto id = scalar_at(event, "/id");
  const auto* params = value_at(event, "/params");
  const auto* payload = value_at(event, "/payload");
  const auto added = params && params->is_object()
                         && (!payload || payload->is_object() || payload->is_null())
                       ? add(id, params->get_object(), payload)
                       : bad_request("expected an event whose params and payload are objects");
  if (!added)
    add_unreadable(id, added.error().message, model::to_text(event));
}

status source_decoder::add(std::string id, const boost::json::object& params,
                           const boost::json::value* payload) {
  model::signal_instance event;
  event.name = definition_.signal;
  auto& values = event.params.emplace();
  for (const auto& param : params) {
    auto value = source_param(param.key(), param.value());
    if (!value)
      return value.error();
    if (restricts_params_)
      value->origin = model::origin::supplied | model::origin::announced;
    values.set(param.key(), std::move(*value));
  }
  if (id.empty())
    id = instance_id_of(event.name, event.params);
  event.instance_id = id.size() > source_id_bytes_max ? model::name_uuid(id) : std::move(id);
  if (auto violation = model::instance_flaw(event))
    return bad_request(std::move(*violation));
  if (payload && payload->is_object() && !payload->get_object().empty()) {
    auto& fields = event.payload.emplace();
    for (const auto& field : payload->get_object())
      fields.set(field.key(), {model::to_text(field.value())});
  }
  out_.events.push_back(std::move(event));
  return unit{};
}

void source_decoder::add_unreadable(std::string_view id, std::string_view cause,
                                    std::string_view body) {
  out_.unreadable.push_back({.id = std::string{id.substr(0, source_id_bytes_max)},
                             .error = std::string{cause.substr(0, unreadable_bytes_kept)},
                             .body = std::string{body.substr(0, unreadable_bytes_kept)}});
}

} // namespace tutti::engine
