"""The decorators and functions that workflow files use. Every step imports these, so they import little."""
