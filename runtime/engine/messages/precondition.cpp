#include "runtime/engine/messages/precondition.hpp"

#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"

namespace tutti::engine {

error state_changed(const std::string& change, std::string_view changed_by) {
  error conflict{ec::conflict, change + ". Nothing was changed."};
  if (changed_by.empty())
    return with_reason(std::move(conflict), error_reason::state_changed);
  return with_reason(std::move(conflict), error_reason::state_changed,
                     {{"changed_by", changed_by}});
}

} // namespace tutti::engine
