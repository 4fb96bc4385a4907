"""What a task reads from and reports to Tutti."""
