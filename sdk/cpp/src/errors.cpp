#include <caf/make_message.hpp>
#include <caf/message.hpp>

#include <tutti/client/errors.hpp>

namespace tutti::client {

constexpr auto error_category = caf::atom("tutti");

caf::error make_error(errc code, std::string message) {
  return {static_cast<std::uint8_t>(code), error_category, caf::make_message(std::move(message))};
}

std::string describe(const caf::error& why) {
  if (why && why.context().match_elements<std::string>())
    return why.context().get_as<std::string>(0);
  return to_string(why);
}

} // namespace tutti::client
