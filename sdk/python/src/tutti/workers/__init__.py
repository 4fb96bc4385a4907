"""Runs `@tutti.worker` functions for a server: `tutti.serve`."""
