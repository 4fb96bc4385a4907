"""Shell steps whose first attempt saves checkpoints, and whose second attempt resumes."""

from harness import eventually

RETRY = {"errors": 1, "platform": 1, "backoff": 1}
SECOND_TRY = "set -e; tutti checkpoint load file; cat file || { echo kept > file; tutti checkpoint save file; exit 1; }"


def resuming_script(interruption):
    return f"""set -e
tutti checkpoint load state
if [ -e state ]; then cat state/link; wc -c < state/weights; exit; fi
mkdir state; ln -s epoch state/link; head -c 1500000 /dev/urandom > state/weights
for epoch in 1 2; do echo $epoch > state/epoch; tutti checkpoint save state; done
echo unsaved > state/epoch
echo saved
{interruption}
"""


def check_resumed(run):
    run.succeeded()
    assert eventually(run.log) == "2\n1500000\n"
