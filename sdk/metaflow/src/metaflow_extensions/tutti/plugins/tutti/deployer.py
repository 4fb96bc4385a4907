"""`Deployer(...).tutti()`. Metaflow imports this module while it starts, so the imports of `deployed` must wait."""

from __future__ import annotations

from typing import Any

from metaflow.runner.deployer_impl import DeployerImpl


class TuttiDeployer(DeployerImpl):  # type: ignore[misc]
    """Deploys a flow to Tutti. Takes the options of `python flow.py tutti`."""

    TYPE = "tutti"

    def __init__(self, deployer_kwargs: dict[str, str], **kwargs: Any) -> None:
        self._deployer_kwargs = deployer_kwargs
        super().__init__(**kwargs)

    @property
    def deployer_kwargs(self) -> dict[str, Any]:
        return self._deployer_kwargs

    @staticmethod
    def deployed_flow_type() -> Any:
        from .deployed import TuttiDeployedFlow

        return TuttiDeployedFlow

    def create(self, **kwargs: Any) -> Any:
        """Takes the options of `python flow.py tutti create`."""
        return self._create(self.deployed_flow_type(), **kwargs)

    def from_deployment(self, identifier: str, metadata: str | None = None) -> Any:
        return self.deployed_flow_type().from_deployment(identifier, metadata)
