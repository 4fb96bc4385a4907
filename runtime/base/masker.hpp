#pragma once

#include <bitset>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace tutti {

inline constexpr std::string_view mask_text = "***";
/// Shorter values are not masked: they occur everywhere.
inline constexpr std::size_t masked_min_bytes = 4;

/// Replaces secret values by `***`. It also finds the single lines of a value, and the value
/// escaped for JSON, for a URL, or in Base64. Copies are cheap; each stream needs its own.
class masker {
public:
  masker() = default;
  explicit masker(const std::vector<std::string>& values);

  bool empty() const { return !patterns_; }

  /// Masks a whole text. Does not touch the stream, and may be called from any thread.
  std::string mask(std::string_view text) const;

  /// Masks the next piece of a stream. An end that may begin a value is held back.
  std::string feed(std::string_view bytes);

  /// Ends the stream, and returns what was held back.
  std::string finish();

private:
  struct patterns {
    std::vector<std::string> sorted;
    std::bitset<std::size_t{1} << 16U> first_pairs;
  };

  std::string drain(bool at_end);

  std::shared_ptr<const patterns> patterns_;
  std::string held_;
  std::size_t covered_ = 0; ///< bytes at the front of `held_` that the last mask stands for
};

} // namespace tutti
