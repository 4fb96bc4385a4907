#pragma once

#include <string>
#include <string_view>
#include <vector>

/// The steps that `mail`, `chat` and `webhook` hooks are stored as. The engine recognizes them by
/// their shape, so definitions of every release are treated alike.
namespace tutti::model {

struct step;

/// Marks a shell step as a mail hook. Stored: never change it. Only 0.2.0 nodes run it; newer ones
/// build and send the message themselves.
extern const std::string_view mail_hook_script;

/// The entries of a mail hook's `env` or `secrets`. Stored.
namespace mail_key {

inline constexpr char to[] = "MAIL_TO";
inline constexpr char from[] = "MAIL_FROM";
inline constexpr char subject[] = "MAIL_SUBJECT";
inline constexpr char text[] = "MAIL_TEXT";
inline constexpr char relay[] = "MAIL_SMTP";
inline constexpr char user[] = "MAIL_USER";
inline constexpr char password[] = "MAIL_PASSWORD";
inline constexpr char attach[] = "MAIL_ATTACH"; ///< `STEP` or `STEP/PATTERN` on each line

} // namespace mail_key

bool is_mail_hook(const step& x);

/// The entries in the value of `mail_key::attach`.
std::vector<std::string> attachment_sources(std::string_view setting);

/// The same, as the definition has them. Empty unless the step is a mail hook.
std::vector<std::string> declared_attachments(const step& x);

/// The string that the definition has under `key` in the step's param `map`; null if there is none.
const std::string* literal_entry(const step& x, std::string_view map, std::string_view key);

/// Replaces that string, if there is one.
void replace_literal_entry(step& x, std::string_view map, const std::string& key, std::string text);

} // namespace tutti::model
