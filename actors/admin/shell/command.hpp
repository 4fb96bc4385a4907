#pragma once

#include "actors/admin/sql/table.hpp"
#include "actors/api/system/shell.hpp"
#include "config/options/values.hpp"

#include <boost/json/object.hpp>

#include <string_view>
#include <vector>

/// The node's side of `tutti admin shell`.
namespace tutti::shell {

struct context;

/// Has the members of `ShellAnswer` in the description of the API.
using answer = result<boost::json::object>;

struct option {
  std::string_view name{};
  /// `N` is a number and `TIME` a duration, both within `range`; anything else is a text.
  std::string_view value{};
  std::string_view fallback{};
  config::bounds range{};
};

/// A call whose words are counted and whose options are checked and complete.
struct arguments : http::shell_call {
  ordered_map<std::int64_t> numbers{};

  /// @pre the command declares the option
  const std::string& text(std::string_view name) const { return *options.find(name); }

  std::int64_t number(std::string_view name) const { return *numbers.find(name); }

  std::string word_or(const std::string& fallback) const {
    return words.empty() ? fallback : words.front();
  }
};

struct command {
  std::string_view name{};
  /// As the help shows them; those in brackets may be left out.
  std::vector<std::string_view> words{};
  access::role needs = access::role::admin; ///< on the cluster
  std::string_view summary{};
  /// Runs on a thread of the shell, and may wait for seconds.
  answer (*run)(context&, const arguments&) = nullptr;
  std::vector<option> options{};
  bool acts = false;
};

const std::vector<command>& all_commands();
result<const command*> find_command(const std::string& name);
result<arguments> check_arguments(const command& of, const http::shell_call& call);

std::vector<command> look_commands();
std::vector<command> stream_commands();
std::vector<command> act_commands();

/// Summaries of the whole cluster, which join rows and leave out deleted workflows.
std::vector<sql::table> stored_tables(context& ctx);

} // namespace tutti::shell
