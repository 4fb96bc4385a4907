"""Runs a workflow function with placeholders, once for each path through it, and merges the paths into a graph."""
