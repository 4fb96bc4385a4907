"""`tutti debug`: runs a stored attempt of a Python step on this machine."""
