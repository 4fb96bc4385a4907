#!/bin/sh
# Stands for a training in search.yaml. The params lr and depth arrive as variables.
exec awk -v lr="${lr:?}" -v depth="${depth:?}" 'BEGIN {
  if (lr * depth > 50) { print "diverged" > "/dev/stderr"; exit 1 }
  printf "{\"loss\": %.6f}\n", 0.1 + log(lr / 0.03) ^ 2 + (depth - 7) ^ 2 / 100
}' > "$TUTTI_OUTPUT"
