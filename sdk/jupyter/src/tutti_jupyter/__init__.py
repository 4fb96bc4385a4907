"""Runs the notebook jobs of jupyter-scheduler on Tutti."""

from tutti_jupyter.environments import TuttiEnvironments
from tutti_jupyter.scheduler import TuttiScheduler

__all__ = ["TuttiEnvironments", "TuttiScheduler"]
