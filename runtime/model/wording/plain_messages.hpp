#pragma once

#include <span>
#include <string>
#include <string_view>

/// Maestro's routes must return its messages, which name Java classes and internal terms. These
/// functions reword them for people. Nothing may decide anything by their result.
namespace tutti::model {

/// An error that the server has written. Never pass it the error of a job. Empty if the error is
/// only the name of an exception.
std::string plain_error(std::string_view error);

/// The `errors` of a timeline event as one message, each cause once.
std::string plain_errors(std::span<const std::string> errors);

/// The message of a timeline event. One that reports the error of a job is returned unchanged.
std::string plain_note(std::string_view note);

} // namespace tutti::model
