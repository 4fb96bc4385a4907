"""The checks of the built-in source types. Each module has a function `run(check) -> Findings`."""
