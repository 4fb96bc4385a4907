#pragma once

#include "actors/executors/http/http_client.hpp"

#include <boost/json/fwd.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// What is said to the API of Kubernetes about pods, and what it answers.
namespace tutti::remote {

/// Where pods are made.
struct kube_place {
  std::string api; ///< URL without a path; empty: there is no Kubernetes
  std::string space = "default";
  std::string token_file; ///< empty: none is sent
  std::string ca_file;    ///< empty: the system's authorities
};

/// A pod as the API tells it.
struct pod_seen {
  enum class phase_type : std::uint8_t {
    waiting,
    running,
    succeeded,
    failed,
    /// Ended from outside: it was deleted, or its node went down or needed the room.
    evicted,
    /// Failed, but not by its job: its node did not admit it, or could not run the container.
    rejected,
  };

  std::string name;
  std::string uid;
  std::string version;   ///< of the object; a watch may go on behind it
  std::string step_uuid; ///< whose it is; empty: not of a step
  phase_type phase = phase_type::waiting;
  std::string message; ///< why it waits, or how it has failed; may be empty
  std::string run_identity; ///< of the attempt that created it
  std::string step_identity;
  std::int64_t grace_s = 30; ///< between SIGTERM and SIGKILL
  bool awaited = false;      ///< it has the label that marks pods whose step still needs them
  bool terminating = false;  ///< its deletion has started
  bool has_container_output = false; ///< `message` may quote what a container wrote
  bool cannot_start = false; ///< it would wait permanently, as with a malformed image name
  bool is_executor = false;
  bool is_scheduled = false;
  bool has_exited = false; ///< its kubelet has reported that the step's container has terminated
  bool out_of_memory = false;
  bool has_disk_limit = false;
  std::string disruption; ///< why its termination has started; empty if it has not
  // Of the step's container, in ms by the clock of its kubelet. 0: unknown.
  std::int64_t start_time = 0;
  std::int64_t end_time = 0;

  bool has_ended() const { return phase > phase_type::running; }
};

/// `unavailable` if it is no pod.
result<pod_seen> read_pod(const boost::json::value& x);

/// The same for the text of an answer.
result<pod_seen> parse_pod(std::string_view text);

struct pod_page {
  std::vector<pod_seen> items;
  std::string version; ///< a watch goes on behind it
  std::string more;    ///< asks for the next page; empty: this is the last one
};

result<pod_page> parse_pods(std::string_view text);

/// Of a list of the events of one pod: the latest if it is a warning, else an empty string. Nothing
/// if there is no event.
std::optional<std::string> current_pod_warning(std::string_view text);
/// Of the same list: why the kubelet has evicted the pod, or an empty string.
std::string pod_eviction(std::string_view text);

/// The sentence in an answer that is an error, or its status.
std::string complaint(const http_response& answer);

/// Whether an order lost a race for another object, such as a quota, and may be repeated. A name
/// that is taken has the same status, 409.
bool is_write_conflict(const http_response& answer);

/// What a retry of a rejected request to create an object can achieve.
enum class rejection : std::uint8_t {
  /// Unknown: the attempt fails and uses a platform retry.
  other,
  /// The object is malformed or violates a policy.
  permanent,
  /// The namespace is full until other pods finish.
  quota,
  /// An API server that is starting denies requests until it has loaded roles and quotas.
  not_ready,
};

rejection classify_rejection(const http_response& response);

/// One line of a watch.
struct pod_change {
  enum class kind_type : std::uint8_t {
    changed,
    gone,
    mark,    ///< only `pod.version` is new
    expired, ///< the changes behind the version are forgotten: list again
    broken,  ///< anything else; begin again
  };

  kind_type kind = kind_type::broken;
  pod_seen pod;
};

/// Cuts the stream of a watch into changes.
class watch_reader {
public:
  /// False: a line is longer than any pod, and nothing that follows makes sense.
  bool feed(std::string_view bytes, const std::function<void(const pod_change&)>& visit);

private:
  std::string line_;
};

// -- requests -------------------------------------------------------------------------------------

http_request make_pod_request(const kube_place& at, const std::string& manifest_json);
http_request get_pod_request(const kube_place& at, const std::string& name);
/// Only the pod with this uid, with the grace period that it has itself.
http_request delete_pod_request(const kube_place& at, const std::string& name,
                                const std::string& uid);
/// Takes the label away by which pods are listed and watched; only from the pod with this uid.
http_request release_pod_request(const kube_place& at, const std::string& name,
                                 const std::string& uid);
/// `more` is that of the page before.
http_request list_pods_request(const kube_place& at, const std::string& more);
http_request watch_pods_request(const kube_place& at, const std::string& version);
http_request pod_events_request(const kube_place& at, const std::string& uid);
/// Without a name, to all Secrets. The body of a `PATCH` is a merge patch.
http_request secret_request(const kube_place& at, const std::string& method,
                            const std::string& name, std::string body = {});
/// The newest file of the log, as a stream.
http_request read_log_request(const kube_place& at, const std::string& name);
/// The same, and all that follows until the container exits.
http_request follow_log_request(const kube_place& at, const std::string& name);
/// Only the timestamp at which that file starts.
http_request log_start_request(const kube_place& at, const std::string& name);

/// The RFC 3339 timestamp at the start of the text, in ms; 0 if there is none.
std::int64_t parse_kube_time(const std::string& text);

} // namespace tutti::remote
