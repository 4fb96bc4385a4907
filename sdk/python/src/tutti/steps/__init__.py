"""Step types other than Python functions, one module for each."""
