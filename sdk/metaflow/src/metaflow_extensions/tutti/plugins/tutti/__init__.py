"""Deploys Metaflow flows to Tutti."""
