"""Packs workflows together with their code and dependencies.

`export` is the entry point of a push. It compiles the workflows, and builds a *bundle* for each: a
zip archive with the project's files, the lock of its dependencies, and a copy of this package.
`directory` does that for all files of a project.

- Which files: `layout` finds the root and applies the ignore rules, `tracking` and `file_selection`
  keep to what Git tracks, and `imports` adds the modules that steps need.
- Which packages: `lock`, `requirements` and `environment`.
- Which project, and its settings: `settings`.
- For code that cannot be loaded without the variables of .env: `env_fallback`.
- Which libraries several files or pushes share: `leading_imports`, `shared_imports` and `warm_tree`.
- For a server that runs steps in the user's directory: `in_place` and `declared_packages`.

Everyone who can view a workflow can download its bundle, so likely credentials are left out. The
same project must give the same bytes, or each push would store a new version.
"""
