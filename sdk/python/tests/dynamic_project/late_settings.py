"""Only functions import this module."""

TABLE = "production"
