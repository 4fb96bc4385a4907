#pragma once

#include "runtime/access/identity.hpp"
#include "runtime/access/right.hpp"

#include <functional>
#include <string>

namespace tutti::actors {

class record_store;

} // namespace tutti::actors

/// What handlers ask about the rights of their caller. Where no login is needed, all is allowed.
/// In a cluster these calls may wait for another node.
namespace tutti::http {

struct audit_notes;
struct request;

/// `ec::forbidden` names the right and who can give it. The audit log learns of the right.
/// `purpose` follows "needed to".
status require(const request& asked, const access::right& wanted, std::string purpose = {});

/// For filters. False also if the answer cannot be read.
bool may(const request& asked, const access::right& wanted);

/// The same for who must tell a failed read from a denial.
result<bool> allows(const request& asked, const access::right& wanted);

/// For streams and long waits: the result says whether the credential is still good and the caller
/// still has all that was required of the request. Never null; cheap enough for each event.
std::function<bool()> still_allowed(const request& asked);

/// The owner of a workflow while they are not there, with the groups that they last came with.
result<access::identity> absent_user(actors::record_store& records, const std::string& user);

/// Brings what `absent_user` knows up to date with a login, without waiting for the write.
void note_groups(actors::record_store& records, access::identity who, audit_notes* notes);

/// Whether grants give such a user a right, such as `run` on a secret. Call it only where a login
/// is needed. @pre the right is not on a workflow
status require_of_user(actors::record_store& records, const std::string& user,
                       const access::right& wanted);

} // namespace tutti::http
