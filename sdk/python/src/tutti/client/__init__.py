"""Push workflows, start runs and follow them: `tutti.Client` and `tutti.AsyncClient`."""
