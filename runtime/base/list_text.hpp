#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace tutti {

/// The parts between the separators, without blanks around them and without empty ones.
std::vector<std::string> split_list(std::string_view text, char separator = ',');

} // namespace tutti
