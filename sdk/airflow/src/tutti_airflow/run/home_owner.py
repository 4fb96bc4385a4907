"""Which repository has its files in a home, so that the tasks of a second one get a warning.

A repository has no name that stays the same in all of its checkouts. The home therefore records the
project and the DAGs of each push that it has installed, and recognizes a later push by those.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tutti._files.changes import listed

_DAGS_MAX = 10_000


@dataclass
class Owner:
    project: str  # Empty outside a project.
    dags: dict[str, str]  # The file of each DAG, relative to the repository.

    def recognizes(
        self, push: Owner, installed: dict[str, str], pushed_digest: Callable[[str], str]
    ) -> bool:
        """Whether the push is of this repository. `installed` has the digests of the home's files,
        and `pushed_digest` returns "" for a file that the push lacks.
        """
        if self.project and push.project:
            return self.project == push.project
        if self.dags.keys() & push.dags.keys():
            return True
        # A push of one new file, or of a renamed DAG, still has the known DAG files. But a name such
        # as dags/etl.py proves nothing, so one must be unchanged, or else all but the code.
        files = [file for file in set(self.dags.values()) if pushed_digest(file)]
        return any(pushed_digest(file) == installed.get(file) for file in files) or (
            bool(files)
            and all(
                pushed_digest(file) == digest
                for file, digest in installed.items()
                if not file.endswith(".py")
            )
        )

    def extended(self, push: Owner) -> Owner:
        """Removed DAGs stay on record, because their runs can still be restarted."""
        earlier = [entry for entry in self.dags.items() if entry[0] not in push.dags]
        return Owner(push.project or self.project, dict(earlier[-_DAGS_MAX:]) | push.dags)

    def warning_about_sharing(self, home: Path) -> str:
        subject = (
            f'the project "{self.project}"'
            if self.project
            else f"the repository with the DAGs {listed(sorted(self.dags))}"
        )
        return (
            f"the home {home} is shared with {subject}. It has only the files of the newest push, so tasks may read those "
            "of the other repository. Set another home in tutti-airflow.toml, build paths from AIRFLOW_HOME, and push again"
        )
