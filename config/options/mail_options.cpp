#include "config/options/mail_options.hpp"

#include "runtime/base/mail_address.hpp"

namespace tutti::config {

status validate_mail(const mail_options& options) {
  const auto& relay = options.smtp_relay;
  if (relay.find('@') != std::string::npos)
    return bad_request(
      "smtp-relay must not contain credentials; use smtp-user and smtp-password-file");
  if (!relay.empty() && (!is_smtp_url(relay) || relay.ends_with("://")))
    return bad_request("smtp-relay is '" + relay
                       + "'; expected smtp://HOST:PORT or smtps://HOST:PORT");
  if (options.smtp_user.empty() != options.smtp_password_file.empty())
    return bad_request("SMTP authentication requires both smtp-user and smtp-password-file");
  if (!options.smtp_user.empty() && relay.empty())
    return bad_request("smtp-user requires smtp-relay, which is not set");
  if (options.smtp_hosts.find_first_of("/@") != std::string::npos)
    return bad_request("smtp-hosts must name hosts without scheme and port: mail.example.com, "
                       "*.example.com or *");
  if (options.mail_from.empty())
    return unit{};
  if (const auto sender = parse_mailbox(options.mail_from); !sender)
    return bad_request("mail-from is not valid: " + sender.error().message);
  return unit{};
}

} // namespace tutti::config
