#pragma once

#include "actors/admin/doctor/checkup.hpp"

namespace tutti::http {

class route_table;

} // namespace tutti::http

namespace tutti::doctor {

/// The report, and the rotation of the CAs. Both objects outlive all requests.
void add_doctor_routes(http::route_table& table, actors::node& node, checkup& checks);

} // namespace tutti::doctor
