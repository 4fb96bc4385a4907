#pragma once

#include "runtime/engine/messages/message.hpp"

#include <map>
#include <string>
#include <vector>

namespace tutti::jobs {

/// Ends of jobs that their steps have not recorded yet, as far as this node knows. Links lose
/// words, so an end is told until its step says that it is recorded; more and more seldom, since
/// that word may have got lost instead, and at last no more. The start of a job is told in the same
/// way until its end replaces it.
class untold_ends {
public:
  bool empty() const { return ends_.empty(); }

  void add(const engine::job_update& end);

  void remove(const std::string& uuid) { ends_.erase(uuid); }

  void clear() { ends_.clear(); }

  /// A look has passed: those to tell again.
  std::vector<engine::job_update> look();

private:
  struct untold {
    engine::job_update news;
    int pause = 1; ///< in looks
    int looks_left = 1;
  };

  std::map<std::string, untold> ends_;
};

} // namespace tutti::jobs
