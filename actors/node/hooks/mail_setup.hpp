#pragma once

#include "actors/executors/http/mail_request.hpp"
#include "config/options/mail_options.hpp"

#include <optional>
#include <string>

/// How this machine sends mail, from its options and what is installed.
namespace tutti::actors {

/// Postfix and Exim take mail through a setuid or setgid program, which cannot work under systemd's
/// `NoNewPrivileges`. There, and without `smtp-relay`, the relay is the machine's own SMTP port.
remote::mail_settings mail_settings_of(const config::mail_options& options);

/// The sender of hooks that name none.
std::string mail_sender_of(const config::mail_options& options);

/// The path of the program, if it is installed.
std::optional<std::string> find_sendmail(const config::mail_options& options);

} // namespace tutti::actors
