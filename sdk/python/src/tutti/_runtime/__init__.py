"""What runs inside the process of a Python step.

`runner` is the entry point, which `tutti._launcher` calls. It imports the function (`loading`),
evaluates the arguments (`plan`, `operations`), calls the function (`invocation`), and writes the
`outputs`. `context` implements `tutti.current()`, and `server` is the step's connection for blobs
and the results of loops.

A step does not share its process with the other steps, as the functions of a plain call would. For
a dynamic workflow, `call`, `exceptions` and `seeds` carry state between the step and its caller.
What cannot be carried gets a warning on the run instead of being lost silently: see `observer` and
`leftovers`.

Every step pays for the imports of this package, so rarely used modules are imported inside
functions.
"""
