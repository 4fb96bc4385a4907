#include "actors/security/secrets/key_material.hpp"

#include <cerrno>
#include <fstream>
#include <system_error>

namespace tutti::actors {

result<std::string> read_key_material(const std::string& file) {
  constexpr std::size_t size_max = std::size_t{64} << 10U;
  std::string text(size_max + 1, '\0');
  std::ifstream in{file, std::ios::binary};
  in.read(text.data(), std::ssize(text));
  if (in.good())
    return error{ec::precondition_failed, file + " is larger than 64 KiB"};
  if (!in.eof())
    return error{ec::precondition_failed,
                 "cannot read " + file + ": " + std::generic_category().message(errno)};
  return text.substr(0, static_cast<std::size_t>(in.gcount()));
}

} // namespace tutti::actors
