# - job: {id: trim, type: delete_old_rows, params: {connection: dwh, table: events, keep_days: 30}}
tutti: 2
template:
  id: delete_old_rows
  description: Deletes the rows of a table that are more than keep_days older than the run's date
  params:
    column: day
    keep_days: 90
  param_schema:
    connection: {type: string}
    table: {type: string, minLength: 1}
    column: {description: The column with the date of a row}
    keep_days: {minimum: 1}
  outputs: {deleted: "${row_count@delete}"}
  jobs:
    - job:
        id: delete
        params:
          "!first_kept_day": DateTimeFormat.forPattern('yyyyMMdd').parseDateTime(TARGET_RUN_DATE).minusDays(keep_days).toString('yyyy-MM-dd')
        sql:
          connection: $connection
          query: delete from IDENTIFIER(:table) where IDENTIFIER(:column) < :first_kept_day
          # Expired rows are no new data, so the step announces nothing to the table's readers.
          partitions: {day: []}
