"""What a step changes in its copy of the project reaches the steps after it."""
