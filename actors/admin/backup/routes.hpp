#pragma once

namespace tutti::http {

class route_table;

} // namespace tutti::http

namespace tutti::backup {

class backup_service;

/// `service` outlives all requests.
void add_backup_routes(http::route_table& table, backup_service& service);

} // namespace tutti::backup
