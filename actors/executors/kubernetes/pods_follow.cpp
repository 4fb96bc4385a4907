#include "actors/executors/kubernetes/pods_actor.hpp"

// The kubelet serves only the newest file of a rotated log, so the log of a running pod is
// followed for the outputs that it prints early.
namespace tutti::remote::pod_actor {

void pods::follow_log(const std::string& uuid, int tries) {
  const auto found = pods_.find(uuid);
  if (found == pods_.end() || found->second.end || found->second.reading
      || found->second.log_stream != 0)
    return;
  auto& pod = found->second;
  const auto retry = [this, uuid, tries] {
    link_.later(pause_before(link_, tries), [this, uuid, tries] { follow_log(uuid, tries + 1); });
  };
  // The last quarter of the streams is for finished pods.
  if (log_reads_ >= deps_.log_reads_max * 3 / 4 || !deps_.leads(pod.step, pod.term))
    return retry();
  const auto scanner = std::make_shared<worker::output_scanner>(pod_log::output_chars_max);
  const auto on_closed = [this, uuid, scanner, retry](const result<http_response>& /*response*/) {
    --log_reads_;
    if (const auto followed = pods_.find(uuid); followed != pods_.end()) {
      followed->second.log_stream = 0;
      if (scanner->has_outputs())
        followed->second.early_outputs = scanner;
      retry();
    }
    read_next_logs();
  };
  const auto stream = deps_.client->stream(
    follow_log_request(link_.place, pod.name),
    [scanner](std::string_view bytes) { scanner->feed(bytes); },
    as_message<result<http_response>>(on_closed));
  if (!stream)
    return retry();
  ++log_reads_;
  pod.log_stream = *stream;
}

} // namespace tutti::remote::pod_actor
