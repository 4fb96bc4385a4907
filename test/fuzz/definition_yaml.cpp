#include "runtime/dsl/conversion/to_strict.hpp"
#include "runtime/dsl/dsl.hpp"
#include "runtime/dsl/write.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/validate.hpp"
#include "test/fuzz/kit.hpp"

/// A document of the DSL: all of its mistakes have a place and a text, and what is read stays the
/// same as JSON and as a document again.

using namespace tutti;
using request = model::workflow_create_request;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text{reinterpret_cast<const char*>(data), size};
  std::vector<dsl::mistake> hints;
  const auto first = dsl::read_workflow(text, {}, &hints);
  fuzz::require(hints.size() <= dsl::hint_limit, "too many hints");
  for (const auto& x : hints)
    fuzz::require(x.line > 0 && x.column > 0 && !x.message.empty(), "a hint without a place");
  if (!first) {
    const auto& details = first.error().details;
    fuzz::require(!details.empty() && details.size() <= dsl::mistake_limit + 1,
                  "a refusal without reasons, or with too many");
    fuzz::require(first.error().code == ec::bad_request, "a refusal of another kind");
    return 0;
  }
  if (const auto strict = dsl::convert_to_strict(text); !strict)
    fuzz::require(strict.error().code == ec::bad_request, "a conversion fails in another way");
  const auto written = model::json_text(*first);
  const auto second = model::parse_json<request>(written);
  if (!second)
    return 0; // The DSL does not check names, the reader of JSON does.
  fuzz::require_same(written, model::json_text(*second), "a document and its JSON");
  // Ids with blanks and the like, which no push takes, may have no document.
  if (!model::violations(*first, {}).empty())
    return 0;
  if (const auto document = dsl::write_workflow(*first))
    fuzz::require(dsl::read_workflow(*document).has_value(), "a written document is refused");
  else if (document.error().details.empty())
    fuzz::fail("no document reads back as " + written);
  return 0;
}
