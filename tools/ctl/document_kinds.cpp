#include "tools/ctl/document_kinds.hpp"

#include "actors/api/templates/checks.hpp"
#include "actors/api/workflows/yaml_definition.hpp"
#include "actors/executors/scheduler/process_language.hpp"
#include "runtime/dsl/connection_reader.hpp"
#include "runtime/dsl/document.hpp"
#include "runtime/dsl/signals/declaration_reader.hpp"
#include "runtime/dsl/sink_reader.hpp"
#include "runtime/dsl/sources/reader.hpp"
#include "runtime/dsl/template_reader.hpp"

#include <array>

namespace tutti::ctl {

namespace {

template <auto Read>
status check_with(std::string_view text) {
  const auto document = Read(text);
  return document ? status{unit{}} : document.error();
}

status check_template_text(std::string_view text) {
  const auto request = TUTTI_TRY(dsl::read_template(text, http::assume_template));
  TUTTI_TRY(http::check_template(*request.definition, text, {}, *actors::process_language(), {}));
  return unit{};
}

/// `send_template` stores it.
constexpr document_kind template_document{
  .key = "template", .route = {}, .name_field = {}, .check = check_template_text};

constexpr std::array document_kinds{
  document_kind{.key = "connection",
                .route = "/api/v3/connections",
                .name_field = "name",
                .check = check_with<dsl::read_connection>},
  document_kind{.key = "signal",
                .route = "/api/v3/signal-declarations",
                .name_field = "name",
                .check = check_with<dsl::read_signal_declaration>},
  document_kind{.key = "source",
                .route = "/api/v3/sources",
                .name_field = "signal",
                .check = check_with<dsl::read_source>},
  document_kind{.key = "sink",
                .route = "/api/v3/sinks",
                .name_field = "name",
                .check = check_with<dsl::read_sink>},
};

} // namespace

const document_kind* document_kind_of(std::string_view text) {
  // Last first: a source whose key `connection` or `signal` has lost its indentation is still one.
  for (auto kind = document_kinds.rbegin(); kind != document_kinds.rend(); ++kind)
    if (dsl::has_root_key(text, kind->key))
      return &*kind;
  return dsl::is_template_document(text) ? &template_document : nullptr;
}

} // namespace tutti::ctl
