source: {signal: sales.files, from: beginning, files: {path: /srv/landing, pattern: "{day}.csv"}}
