"""The errors of this package."""

from tutti.errors import TuttiError


class Rejected(TuttiError):
    """Something that Tutti cannot do as Airflow would. A retry cannot help."""

    tutti_plain = True
    tutti_retryable = False
