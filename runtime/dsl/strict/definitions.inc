R"yaml(
text: &text {type: [string, number, boolean]}
texts: &texts {type: array, items: *text}
flag: &flag {type: boolean}
integer: &integer {type: integer}
count: &count {type: [integer, string]}
time: {type: [string, number], description: "Seconds, or a string such as 90s, 5min, 1.5h"}
age: {type: [string, number], description: "A duration such as 30d, or forever"}
catchup: {type: string, examples: [all, latest, none, 6h]}
priority:
  description: The order of waiting steps, from -100 to 100
  anyOf: [{type: integer, minimum: -100, maximum: 100}, {type: string, pattern: "^\\$"}]
transitions: {type: [array, "null"], items: *text, description: "Job ids, IF condition THEN id, and optionally a final OTHERWISE id"}
transition:
  anyOf:
    - $ref: transitions
    - properties: {successors: {type: object}, predecessors: *texts}
range: {properties: {from: *integer, to: *integer, increment: *integer}}
tags:
  type: array
  items:
    anyOf:
      - *text
      - properties: {name: *text, namespace: *text, permit: *integer, permit_weight: *integer, attributes: {type: object}}
params: {type: object, description: Values by name}
declaredParams:
  type: object
  description: Parameters
  propertyNames: {not: {pattern: "^!?(priority|run_as)($|[<(])"}}
  additionalProperties: {$ref: declaredParam}
declaredParam:
  not: {type: "null"}
  if: {type: object, required: [type], properties: {type: {$ref: paramType}}}
  then: {$ref: longParam}
longParam:
  properties: {type: *text, value: {}, literal: {}, expression: *text, validator: *text, mode: *text, tags: {$ref: tags}, meta: {type: object}}
longParams: {type: object, additionalProperties: {$ref: longParam}}
secret: &secret
  required: [secret]
  properties: {secret: *text, prefix: *text, mask: *flag, as: {enum: [variable, file, VARIABLE, FILE]}}
secrets: {type: object, additionalProperties: {$ref: secret}}
textOrSecret: &textOrSecret {anyOf: [*text, {$ref: secret}]}
textMap: {type: [object, string], additionalProperties: *textOrSecret}
file: &file {required: [file], properties: {file: {type: string, description: A file beside this document}}}
script: {anyOf: [*text, *file]}
query: {anyOf: [*text, *file, {type: array, items: {anyOf: [*text, *file]}}]}
command: {anyOf: [*text, *texts]}
env: {type: object, additionalProperties: *textOrSecret}
job_memory_mb: *integer
node_labels: {anyOf: [*texts, {type: object, additionalProperties: *text}]}
bundle: {anyOf: [{type: string}, {required: [dir], properties: {dir: {type: string}}}]}
pre_stop: {properties: {exec: {properties: {command: *texts}}}}
inputs:
  type: object
  additionalProperties:
    anyOf: [*text, {properties: {type: *text, description: *text, default: *text, choices: *texts}}]
owner: {anyOf: [{type: string}, {type: object, required: [name]}]}
run_strategy: {properties: {rule: *text, workflow_concurrency: *integer}}
access_control:
  properties: {view: *texts, run: *texts, edit: *texts, admin: *texts, open_params: *texts, allowed_params: *texts}
retention: {properties: {max_age: {$ref: age}, keep_failed: {$ref: age}, max_runs: *count, min_runs: *count}}
scheduleItem:
  anyOf:
    - type: string
    - oneOf: [{required: [cron]}, {required: [every], not: {required: [run_in_gap]}}]
      not: {required: [cron, every]}
      properties:
        cron: {type: string, description: "Minute, hour, day, month, weekday; or @daily and the like"}
        every: {$ref: time}
        params: {$ref: params}
        end: {type: string, description: The last date or time of the schedule}
        <<: &trigger
          timezone: {type: string}
          start: {type: [string, integer], description: "The first date or time of the schedule, and the first run of an interval"}
          fuzzy_max_delay: {$ref: time}
          catchup: {$ref: catchup}
          run_in_gap: {type: boolean, description: Also run on the day whose clock skips the time}
          every_minute: {type: boolean, description: Allow runs that are one minute apart}
          backfill_by_interval_start: {type: boolean, description: Backfills select by interval start}
          on_holiday: {enum: [skip, next, previous, run], description: What happens to a time that is not on a business day}
          business_day: {type: integer, description: "The business day of the month; -1 is the last"}
calendarDate: {type: [string, integer], description: A date such as 2027-12-24}
calendar:
  anyOf:
    - type: string
    - properties:
        name: {type: string}
        weekdays: {type: [string, array], description: "Default: MON-FRI"}
        holidays: {type: array, items: {$ref: calendarDate}}
        extra_days: {type: array, items: {$ref: calendarDate}}
        from: {$ref: calendarDate}
        until: {$ref: calendarDate}
schedule: {anyOf: [{$ref: scheduleItem}, {type: array, minItems: 1, items: {$ref: scheduleItem}}]}
time_triggers:
  type: array
  items:
    required: [type]
    not: {required: [cron, interval]}
    properties: {type: *text, cron: *text, expression: *text, interval: {$ref: time}, params: {$ref: longParams}, not_before: *integer, not_after: *integer, <<: *trigger}
signalMap:
  type: object
  additionalProperties:
    type: [object, "null"]
    additionalProperties: {propertyNames: {enum: ["=", ">", ">=", "<", "<="]}}
signals: {anyOf: [{$ref: signalMap}, {type: array, items: {$ref: signalMap}}]}
inputMap:
  type: object
  additionalProperties:
    type: [object, "null", string]
    pattern: "^all$"
    additionalProperties: {propertyNames: {enum: ["=", ">", ">=", "<", "<=", within, from, to, gaps, so_far, since, bounds]}}
start_on: {anyOf: [{$ref: inputMap}, {type: array, items: {$ref: inputMap}}]}
signal_triggers:
  type: array
  items:
    properties:
      definitions:
        type: object
        additionalProperties:
          properties:
            match_params: {type: object, additionalProperties: {properties: {value: {}, operator: *text}}}
            join_keys: *texts
            within: {type: object, additionalProperties: *text}
            window:
              properties: {from: {type: integer}, to: {type: integer}, from_start_of: *text, gaps: {type: boolean}, so_far: {type: boolean}, since: *text, bounds: *texts}
            whole: {type: boolean}
      params: {$ref: longParams}
      condition: *text
      dedup_expr: *text
      key_params: *texts
signal_dependencies:
  type: array
  items:
    properties:
      name: *text
      any_date_format: {type: boolean}
      match_params: {type: object, additionalProperties: {properties: {param: {$ref: longParam}, operator: *text}}}
signal_outputs: {type: array, items: {properties: {name: *text, params: {$ref: longParams}, payload: {$ref: longParams}}}}
retry:
  minProperties: 1
  properties:
    errors: {<<: *count, description: Retries after failures of the job itself}
    platform: {<<: *count, description: Retries after its process was lost}
    timeouts: {<<: *count, description: Retries after its timeout}
    total: {<<: *count, description: Retries of all kinds together}
    backoff:
      description: "The pause, or {first, factor, most} for pauses that grow"
      anyOf: [{$ref: time}, {properties: &growth {first: {$ref: time}, factor: *count, most: {$ref: time}}}]
    <<: *growth
retry_policy:
  properties:
    error_retry_limit: *count
    platform_retry_limit: *count
    timeout_retry_limit: *count
    total_retry_limit: *count
    backoff:
      if: {required: [type], properties: {type: {const: FIXED_BACKOFF}}}
      then: {propertyNames: {pattern: "^type$|_backoff_in_secs$"}}
      properties:
        type: {type: string, examples: [FIXED_BACKOFF, EXPONENTIAL_BACKOFF]}
        error_retry_backoff_in_secs: {$ref: time}
        error_retry_exponent: *count
        error_retry_limit_in_secs: {$ref: time}
        platform_retry_backoff_in_secs: {$ref: time}
        platform_retry_exponent: *count
        platform_retry_limit_in_secs: {$ref: time}
        timeout_retry_backoff_in_secs: {$ref: time}
        timeout_retry_exponent: *count
        timeout_retry_limit_in_secs: {$ref: time}
defaults:
  properties:
    shell: {type: string, description: "Runs scripts and commands, such as bash -eo pipefail"}
    reuse: {type: boolean, description: "Whether the Python steps of a run share an interpreter"}
    secrets: {$ref: secrets}
    retry: {$ref: retry}
    timeout: {$ref: time}
call:
  anyOf:
    - *text
    - dependencies: {secret: {maxProperties: 1}}
      properties:
        url: *textOrSecret
        secret: *text
        <<: &callOptions
          headers: {$ref: textMap}
          secrets: {$ref: secrets, description: Headers whose values are secrets}
          <<: &messageOptions
            message: {<<: *text, description: "The text. Default: ${run_message}"}
            retry: {$ref: retry}
            timeout: {$ref: time}
hook:
  dependencies:
    message: &withMessage {anyOf: [{required: [webhook]}, {required: [chat]}, {required: [mail]}]}
    retry: *withMessage
    timeout: *withMessage
    headers: &withCall {anyOf: [{required: [webhook]}, {required: [chat]}]}
    secrets: *withCall
    subject: [mail]
    from: [mail]
    attach: [mail]
    smtp: [mail]
    smtp_user: [mail]
    smtp_password: [mail]
  properties:
    webhook: {$ref: call, description: URL that gets the result as JSON}
    chat: {$ref: call, description: "Incoming webhook of Slack, Mattermost or the like"}
    mail:
      description: An address, or a list of them
      anyOf:
        - *text
        - *texts
        - properties:
            to: {anyOf: [*text, *texts]}
            <<:
              - *messageOptions
              - &mailOptions
                subject: *text
                from: *text
                attach: {anyOf: [*text, *texts], description: "Files of the run to attach: STEP or STEP/PATH"}
                smtp: {<<: *textOrSecret, description: "smtp://HOST:PORT. Default: the relay or sendmail of the node"}
                smtp_user: *textOrSecret
                smtp_password: *secret
    job: {$ref: hookJob, description: A job that runs last and does not change the result}
    <<: [*callOptions, *mailOptions]
hooks: {anyOf: [{$ref: hook}, {type: array, minItems: 1, items: {$ref: hook}}]}
loopBody:
  items: {additionalProperties: {$ref: withoutHooks}}
withoutHooks: {propertyNames: {not: {pattern: "^on_(failure|success|stop|exit)$"}}}
slack: &slack {properties: {users: *texts, channels: *texts, mention_users: *texts}}
alerting:
  properties:
    emails: *texts
    pagerduties: *texts
    slack: *slack
    bypass_digest_config: {properties: {steps: *texts, workflow: *flag}}
    tct: {properties: {completed_by_hour: *integer, duration_minutes: *integer, completed_by_ts: *integer, tz: *text}}
    pagerduty_config: {properties: {severity: *text, always_page: *flag}}
    type_configs:
      type: object
      additionalProperties:
        properties: {actions: *texts, disabled: *flag, duration_minutes: *integer, emails: *texts, granularity: *text, pagerduties: *texts, slack: *slack}
document:
  required: [tutti, workflow]
  patternProperties: {"^x-": {}}
  properties:
    tutti: {type: integer, minimum: 1, maximum: 2, description: Marks the strict format}
    workflow: {$ref: workflow}
    is_active: {type: boolean, description: Whether the pushed version becomes the active one}
    git_info:
      properties: {origin: *text, branch: *text, sha: *text, path: *text, author: *text, timestamp: *integer, uncommitted_changes: *flag}
    extra_info: {type: object, description: Free-form metadata}
)yaml"
