"""One module for each file format, with the functions `read` and `write`."""
