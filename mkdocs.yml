# The documentation website. Build it with tools/docs.
site_name: Tutti
site_description: A workflow orchestrator for data and machine learning pipelines
site_dir: build/site
strict: true
hooks: [tools/dev/mkdocs_links.py]

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false
  features: [content.code.copy, navigation.footer, navigation.sections, navigation.tabs, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}

plugins: [search]

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # Generate the same anchors as GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

not_in_nav: /develop/decisions/*.md
exclude_docs: /plan.md

nav:
  - Get started:
      - Overview: index.md
      - guide/tutorial.md
      - concepts.md
      - repository/examples/README.md
      - Comparison: comparison.md
      - limitations.md
      - migrate/airflow.md
      - migrate/rewrite-airflow.md
      - migrate/cron.md
      - migrate/maestro.md
  - Guides:
      - guide/python.md
      - guide/workflows.md
      - guide/passing-data.md
      - guide/loops.md
      - guide/schedules.md
      - guide/signals.md
      - guide/partitions.md
      - guide/sql.md
      - guide/connections.md
      - guide/resources.md
      - guide/retries.md
      - guide/approvals.md
      - guide/deployments.md
      - guide/on-call.md
      - guide/web.md
  - Integrations:
      - integrations/airflow.md
      - integrations/dbt.md
      - integrations/spark.md
      - integrations/kubernetes.md
      - integrations/metaflow.md
      - integrations/jupyter.md
      - integrations/java.md
      - integrations/cpp.md
      - integrations/workers.md
      - integrations/agents.md
  - Operate:
      - operate/install.md
      - operate/node.md
      - operate/production.md
      - operate/containers.md
      - operate/blob-store.md
      - operate/cluster.md
      - operate/settings.md
      - operate/executors.md
      - operate/projects.md
      - operate/security.md
      - operate/login.md
      - operate/roles.md
      - operate/isolation.md
      - operate/monitoring.md
      - operate/backup.md
      - operate/shell.md
      - operate/upgrade.md
  - Reference:
      - reference/yaml.md
      - reference/json.md
      - reference/params.md
      - reference/control-flow.md
      - reference/step-types.md
      - reference/templates.md
      - reference/limits.md
      - reference/defaults.md
      - reference/python.md
      - reference/python-behavior.md
      - reference/dynamic-calls.md
      - reference/files.md
      - reference/caching.md
      - reference/schedules.md
      - reference/signals.md
      - reference/sources.md
      - reference/partitions.md
      - reference/databases.md
      - reference/sql-values.md
      - reference/copy.md
      - reference/copy-files.md
      - reference/secrets.md
      - reference/failures.md
      - reference/restarts.md
      - reference/runs.md
      - reference/deployments.md
      - reference/reasons.md
      - reference/cli.md
      - reference/dev.md
      - reference/api.md
      - reference/workers.md
      - reference/sinks.md
      - reference/options.md
      - reference/airflow.md
      - reference/compatibility.md
      - reference/maestro-yaml.md
      - develop/performance.md
      - repository/CHANGELOG.md
      - repository/UPGRADING.md
  - Contribute:
      - repository/CONTRIBUTING.md
      - develop/recipes.md
      - develop/architecture.md
      - develop/glossary.md
      - develop/rules.md
      - develop/protocol.md
      - develop/decisions/README.md
