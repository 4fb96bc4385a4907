#pragma once

#include "actors/executors/http/outbound_proxy.hpp"
#include "config/options/node_options.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/text.hpp"

#include <memory>

namespace tutti::actors {

inline std::shared_ptr<const remote::outbound_proxy> proxy_of(const config::node_options& options) {
  return std::make_shared<const remote::outbound_proxy>(
    remote::outbound_proxy{options.outbound_proxy, options.outbound_proxy_auth_file,
                           split_list(lower(options.outbound_no_proxy))});
}

} // namespace tutti::actors
