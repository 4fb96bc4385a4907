#include "actors/executors/scheduler/account_key.hpp"

#include "actors/transport/peer/trust.hpp"

#include <unistd.h>

#include <algorithm>

namespace tutti::actors {

std::string account_key(const std::string& secret, std::uint32_t uid) {
  constexpr std::size_t key_digits = 32;
  const auto digest = link::digest_of(secret + ":" + std::to_string(uid));
  return digest && !secret.empty() ? digest->substr(0, key_digits) : std::string{};
}

void add_account_secret(engine::default_environment& variables, const std::string& secret) {
  variables.emplace_back(account_secret_variable, std::to_string(::geteuid()) + ":" + secret);
}

void apply_account_secret(engine::default_environment& variables, std::uint32_t uid) {
  const auto found = std::ranges::find_if(variables, [](const auto& variable) {
    return variable.first == account_secret_variable;
  });
  if (found == variables.end())
    return;
  const auto content = std::move(found->second);
  variables.erase(found);
  if (uid == 0 || content.starts_with(std::to_string(uid) + ":"))
    return;
  for (auto& [name, value] : variables)
    if (name == "TUTTI_SERVER")
      value.append(account_key_path)
        .append(account_key(content.substr(content.find(':') + 1), uid));
}

} // namespace tutti::actors
