"""Iceberg and Delta tables as sources and targets."""
