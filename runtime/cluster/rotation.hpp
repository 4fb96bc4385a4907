#pragma once

#include "runtime/cluster/membership.hpp"

/// The rotation of the members' CA, which is one commit. Any two members can connect at any time,
/// whatever each has stored, because of two rules:
///
/// - A member with an older CA verifies a newer certificate through the cross-certificates.
/// - A member records a certificate before it stores it, and members accept recorded certificates.
namespace tutti::cluster {

/// The cluster's record after the command. A repeated command changes nothing.
result<cluster_record> rotated_cluster(const membership& members, const rotate_authority& command,
                                       std::int64_t now_ms);

/// The member's record after the command.
result<node_record> with_certificates(const membership& members,
                                      const record_certificates& command);

/// The fingerprints of the certificates that members accept although a former CA issued them.
std::vector<std::string> pinned_certificates(const cluster_record& cluster,
                                             const std::vector<node_record>& nodes);

/// The members that may still use or trust a former CA.
std::vector<node_no> members_with_former_authority(const cluster_record& cluster,
                                                   const std::vector<node_record>& nodes);

} // namespace tutti::cluster
