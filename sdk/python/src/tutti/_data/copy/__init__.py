"""The host of `Copy` steps. `rows.py` describes the form in which data passes from a source to a target."""
