"""A packaged directory."""
