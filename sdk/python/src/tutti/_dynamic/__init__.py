"""Runs the function of a dynamic workflow in its driver step. See docs/guide/dynamic.md."""
