"""Turns a traced graph into a JSON definition."""
