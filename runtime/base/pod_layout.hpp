#pragma once

/// What the manifest of an executor pod and the programs in it agree on. Members and the image of
/// the init container may be of different releases, so none of it may change.
namespace tutti::pod_layout {

/// An `emptyDir` volume. The init container fills `bin` and `lib`; the executor uses `data`.
inline constexpr char directory[] = "/tutti-executor";
/// `tutti-step --pod-install DIRECTORY` is the init container.
inline constexpr char install_flag[] = "--pod-install";
/// `tutti-step --pod-init OPTION...` is process 1 of the step's container.
inline constexpr char init_flag[] = "--pod-init";
inline constexpr char token_variable[] = "TUTTI_POD_TOKEN";
/// The `terminationGracePeriodSeconds` that a step or the template has set.
inline constexpr char grace_variable[] = "TUTTI_POD_GRACE_SECONDS";
/// The executor gets the container's variables with this prefix, so that they configure neither
/// `tuttid` nor its libraries.
inline constexpr char variable_prefix[] = "TUTTI_POD_ENV_";

} // namespace tutti::pod_layout
