#pragma once

#include "runtime/base/error.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace tutti::actors {

/// The keys of a key file, for AES-256-GCM. The first one seals; all of them open.
class key_ring {
public:
  /// A line for a key file, with its line end.
  static result<std::string> make_key();

  /// One key in Base64 on each line; blank lines and comments are skipped. Errors quote no line.
  static result<key_ring> read(const std::string& file);

  /// Ids are hashes of the keys, and may be shown.
  const std::string& current_id() const { return keys_.front().id; }

  std::vector<std::string> ids() const;

  bool has(std::string_view id) const { return find(id) != nullptr; }

  /// Nonce, ciphertext and tag; a stored form. The box opens only under the same `name`.
  result<std::string> seal(std::string_view name, std::string_view value) const;
  result<std::string> open(std::string_view id, std::string_view name, std::string_view box) const;

private:
  struct key {
    std::string id;
    std::string bytes;
  };

  key_ring() = default;

  const key* find(std::string_view id) const;

  std::vector<key> keys_;
};

} // namespace tutti::actors
