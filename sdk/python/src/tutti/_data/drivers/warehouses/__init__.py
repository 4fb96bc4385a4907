"""The drivers of warehouses: their vendors' SQLAlchemy dialects, and what these leave open."""
