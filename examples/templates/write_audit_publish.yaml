# - job: {id: orders, type: write_audit_publish, params: {connection: dwh, source: raw_orders, table: orders}}
tutti: 2
template:
  id: write_audit_publish
  description: Replaces the rows of a table, but only with rows that have passed an audit
  params:
    key: id
    min_rows: 1
    staging: "${table}_staging_${workflow_instance_id}"
  param_schema:
    connection: {type: string}
    source: {type: string, minLength: 1, description: The table or view with the new rows}
    table: {type: string, minLength: 1, description: The table that readers use}
    key: {description: A column that must be unique and not null}
    min_rows: {minimum: 0}
    staging: {description: Keeps rejected rows for inspection. Concurrent calls need different names}
  outputs: {rows: "${row_total@audit_volume}"}
  dag: sequential
  jobs:
    - job:
        id: write
        sql:
          connection: $connection
          query:
            - drop table if exists IDENTIFIER(:staging)
            - create table IDENTIFIER(:staging) as select * from IDENTIFIER(:source)
          partitions: {day: []}    # The staging table has no readers, so nothing is announced.
    - job:
        id: audit_volume
        sql:
          connection: $connection
          query: select count(*) as row_total from IDENTIFIER(:staging)
          result: row
          expect: {min: $min_rows}
    - job:
        id: audit_key
        sql:
          connection: $connection
          query: select IDENTIFIER(:key) from IDENTIFIER(:staging) group by 1 having count(IDENTIFIER(:key)) <> 1
          expect: no_rows
    - job:
        id: publish
        sql:
          connection: $connection
          query: {file: sql/publish.sql}
          partitions: {}    # All rows are replaced, so the table is announced as a whole.
