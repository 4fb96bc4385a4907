# - job: {id: marts, type: dbt_daily, params: {project: /srv/shop, connection: dwh, tag: finance}}
tutti: 2
template:
  id: dbt_daily
  description: Builds the models with a tag and their parents, with the run's date as the variable run_date
  params:
    tag: daily
    program: dbt
  param_schema:
    project: {type: string, minLength: 1, description: The directory of the dbt project on the node}
    connection: {type: string}
    tag: {minLength: 1}
    program: {description: The path of dbt if it is in a Python environment}
  jobs:
    - job:
        id: build
        dbt:
          project: $project
          connection: $connection
          program: $program
          select: "+tag:${tag}"
          threads: 4
          vars: {run_date: $TARGET_RUN_DATE_ISO}
