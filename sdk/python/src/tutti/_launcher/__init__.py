"""Starts the entry point of a Python job, in a new interpreter or in a fork of a warm parent.

The server runs its own copy of `start.py`. The job may bring another version of `tutti`, so these modules import only the standard
library and each other.
"""
