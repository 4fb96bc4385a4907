"""Packs workflows together with their code and dependencies."""
