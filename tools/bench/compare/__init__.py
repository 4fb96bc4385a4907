"""The workloads and the systems of tools/bench/python.py. tools/bench/README.md describes the method."""
