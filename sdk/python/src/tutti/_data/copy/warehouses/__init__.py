"""Warehouses as targets and sources of a Copy step."""
