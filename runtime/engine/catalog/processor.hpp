#pragma once

#include "runtime/engine/catalog/entity.hpp"
#include "runtime/engine/machine/processor.hpp"

namespace tutti::engine {

class catalog_processor : public processor {
public:
  using inbox = catalog_inbox;

  catalog_processor(catalog_memory& memory, const surroundings& ctx)
    : processor(ctx),
      mem_(memory) {}

  status on(const count_workflow& x);
  status on(const resume_entity& x);
  status on(const timer_fired& x);
  status finish();

private:
  status walk_if_outdated();
  status walk();

  catalog_memory& mem_;
};

} // namespace tutti::engine
