"""Turns a DAG folder into workflow definitions and a bundle."""
