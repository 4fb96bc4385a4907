#pragma once

// What the engine and all its users read. See TuttiPrecompiled.cmake.
#include "runtime/engine/loop/state.hpp"
#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/run/state.hpp"
#include "runtime/engine/signal/state.hpp"
#include "runtime/engine/step/state.hpp"
#include "runtime/engine/workflow/state.hpp"

#include "cmake/precompiled/libraries.hpp"
