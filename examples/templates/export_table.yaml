# - job: {id: orders, type: export_table, params: {connection: dwh, table: orders, format: csv}}
tutti: 2
template:
  id: export_table
  description: Exports a table as a file of the run, named after the table and the run's date
  params:
    format: xlsx
  param_schema:
    connection: {type: string}
    table: {type: string, minLength: 1}
    format: {enum: [xlsx, csv, jsonl, parquet]}
  jobs:
    - job:
        id: export
        copy:
          from: {connection: $connection, table: $table}
          to: {path: "${table}-${TARGET_RUN_DATE}.${format}"}
