"""HTTP access to a server, shared by the client, workers and the step runner."""
