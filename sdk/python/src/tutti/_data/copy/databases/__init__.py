"""Tables and queries as sources, and tables as targets."""
