#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tutti {

inline constexpr std::string_view mask_text = "***";
/// Shorter values are not masked: they occur everywhere.
inline constexpr std::size_t masked_min_bytes = 4;

struct mask_patterns;

/// A member of a job's JSON outputs in which a secret was replaced by `***`.
struct masked_place {
  std::string key{};    ///< at the top level; empty if the match is not within one member
  std::string member{}; ///< below the key `params` or `artifacts`
  std::string secret{}; ///< its name

  bool operator==(const masked_place&) const = default;
};

using masked_places = std::vector<masked_place>;

/// Replaces secret values by `***`. Each character of a value matches itself or any of its escaped
/// forms, with the quotes and backslashes that shells put around it. Single lines of a value and
/// its Base64 encodings match too. Copies are cheap; each stream needs its own.
class masker {
public:
  masker() = default;
  /// `names` has the name of each value, for `find`.
  explicit masker(const std::vector<std::string>& values, std::vector<std::string> names = {});

  bool empty() const { return !patterns_; }

  /// Continues the stream with the values of another masker.
  void use_values_of(const masker& other) { patterns_ = other.patterns_; }

  /// Masks a whole text. Does not touch the stream, and may be called from any thread.
  std::string mask(std::string_view text) const;

  /// The name of the first value that `mask` would replace in the text.
  std::optional<std::string> find(std::string_view text) const;

  /// Masks the next piece of a stream. An end that may begin a value is held back.
  std::string feed(std::string_view bytes);

  /// Ends the stream, and returns what was held back.
  std::string finish();

private:
  std::string drain(bool at_end);

  std::shared_ptr<const mask_patterns> patterns_;
  std::string held_;
  std::size_t covered_ = 0; ///< bytes at the front of `held_` that the last mask stands for
};

} // namespace tutti
