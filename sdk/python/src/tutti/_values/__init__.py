"""Encoding of the values that steps exchange, directed by type annotations."""
