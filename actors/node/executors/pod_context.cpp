#include "actors/node/executors/pod_context.hpp"

#include "actors/executors/process/process_runner.hpp"
#include "runtime/base/pod_layout.hpp"
#include "runtime/model/stored.hpp"

#include <nss.h>
#include <unistd.h>

namespace tutti::actors {

result<pod_context> pod_context::open() {
  // The image's nsswitch.conf may name modules that were built for another C library.
  ::__nss_configure_lookup("hosts", "files dns");
  constexpr std::string_view prefix = pod_layout::variable_prefix;
  pod_context context;
  std::string token_text;
  for (auto** entry = ::environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const auto equals = text.find('=');
    if (!text.starts_with(prefix) || equals == std::string_view::npos || equals == prefix.size())
      continue;
    std::string name{text.substr(prefix.size(), equals - prefix.size())};
    std::string value{text.substr(equals + 1)};
    // An account that the image does not know gets `/` as its home.
    const auto is_unusable_home = name == "HOME" && ::access(value.c_str(), W_OK) != 0;
    if (name == pod_layout::token_variable)
      token_text = std::move(value);
    else if (!is_unusable_home)
      context.variables.emplace_back(std::move(name), std::move(value));
  }
  auto token = parse_pod_token(token_text);
  auto grant = token ? model::decode<engine::pod_grant>(token->grant) : token.error();
  if (!grant)
    return grant.error();
  context.token = std::move(*token);
  context.grant = std::move(*grant);
  return context;
}

std::string pod_context::search_path() const {
  std::string path;
  for (const auto& list : {worker::runner_options{}.base_env, variables})
    for (const auto& [name, value] : list)
      if (name == "PATH")
        path = value;
  return path + ":" + pod_layout::directory + "/bin";
}

} // namespace tutti::actors
