# - job: {id: load, type: Shell, sub_type: dlt_load, bundle: ., params: {source: "shop_api:orders", destination: snowflake, dataset: raw_shop}}
#
# This template is in Maestro's form, which is merged into the calling step. Only that form can run with the caller's bundle and `env`.
owner: data-platform
status: stable
support: "#data-platform"
definition:
  job_type: dlt_load
  step_type: Shell
  description: Loads a dlt source, such as an API or a database, into a warehouse. The map source_args has the arguments of the source
  params:
    source: {type: STRING, internal_mode: REQUIRED, validator: "@NotBlank"}
    # source_args is not declared, because its type is STRING_MAP or MAP, depending on its values.
    destination: {type: STRING, internal_mode: REQUIRED, validator: "@NotBlank"}
    dataset: {type: STRING, internal_mode: REQUIRED, validator: "@NotBlank"}
    pipeline: {type: STRING, value: ""}
    write_disposition: {type: STRING, value: "", validator: "param == '' || param == 'append' || param == 'replace' || param == 'merge'"}
    interpreter: {type: STRING, value: python3}
    script:
      type: STRING
      value: |
        import importlib, json, os, re, sys, tempfile

        os.environ.setdefault("RUNTIME__DLTHUB_TELEMETRY", "false")
        # dlt separates sections with two underscores, which a name in `env` cannot contain.
        for name, value in list(os.environ.items()):
            if match := re.fullmatch(r"DLT_(SOURCES|DESTINATION)_(.+)", name):
                os.environ["__".join(match.groups())] = value
        if bundle := os.environ.get("TUTTI_BUNDLE"):
            sys.path.insert(0, bundle)
            os.environ.setdefault("DLT_PROJECT_DIR", bundle)
        import dlt

        with open(os.environ["TUTTI_PARAMS"]) as file:
            params = json.load(file)
        module, _, function = params["source"].partition(":")
        if not function:
            sys.exit("source must be MODULE:FUNCTION, such as shop_api:orders")
        # The directory is empty, so dlt restores its cursors from the destination, by the name of the pipeline.
        with tempfile.TemporaryDirectory() as directory:
            pipeline = dlt.pipeline(params["pipeline"] or re.sub(r"\W", "_", params["source"]), pipelines_dir=directory,
                                    destination=params["destination"], dataset_name=params["dataset"])
            source = getattr(importlib.import_module(module), function)(**params.get("source_args", {}))
            info = pipeline.run(source, write_disposition=params["write_disposition"] or None)
            print(info)
            info.raise_on_failed_jobs()
            normalized = pipeline.last_trace.last_normalize_info
        counts = {table: count for table, count in (normalized.row_counts if normalized else {}).items() if not table.startswith("_dlt")}
        outputs = {"row_count": {"type": "LONG", "value": sum(counts.values())}, "tables": {"type": "STRING_ARRAY", "value": sorted(counts)}}
        with open(os.environ["TUTTI_OUTPUT"], "w") as file:
            json.dump({"params": outputs}, file)
