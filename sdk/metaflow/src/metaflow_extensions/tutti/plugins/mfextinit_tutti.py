"""Registers the plugins with Metaflow."""

CLIS_DESC = [("tutti", ".tutti.cli.cli")]
STEP_DECORATORS_DESC = [("tutti_internal", ".tutti.decorator.TuttiInternalDecorator")]
SECRETS_PROVIDERS_DESC = [("tutti", ".tutti.secrets.TuttiSecretsProvider")]
DEPLOYER_IMPL_PROVIDERS_DESC = [("tutti", ".tutti.deployer.TuttiDeployer")]
