#include "runtime/base/invariant.hpp"

#include <stdexcept>
#include <string>

namespace tutti {

void invariant_broken(const char* claim, const char* file, int line) {
  throw std::logic_error{std::string{"broken invariant: "} + claim + " (" + file + ":"
                         + std::to_string(line) + ")"};
}

} // namespace tutti
