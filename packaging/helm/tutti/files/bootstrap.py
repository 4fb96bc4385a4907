"""Sets up the cluster of a Helm release. It runs in the pod of every member.

    bootstrap.py init    the init container: creates the cluster on one member, once
    bootstrap.py watch   the sidecar: reports the state of its volume, and keeps the tokens current

The members share a Secret with these keys:

    empty-N          member N has had an empty volume
    initialized      some member has belonged to a cluster, so no other cluster is ever created
    join-token, join-token-time, executor-token, admin-token
"""

import base64
import http.client
import json
import os
import shutil
import ssl
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

DATA = Path(os.environ["TUTTI_DATA"])
POD = os.environ["POD_NAME"]
INDEX = int(POD.rpartition("-")[2])
SURVIVOR = os.environ.get("BOOTSTRAP_RECOVER_FROM", "")
# It also has the number of members, and the credentials of the service account.
VOLUME = Path(sys.argv[0]).parent
TIMEOUT_SECONDS = 30
# A join token is valid for an hour.
JOIN_TOKEN_RENEWAL_SECONDS = 1800
# An administrator token is valid for 30 days.
ADMIN_TOKEN_MARGIN_SECONDS = 10 * 86400
TOKEN_COMMANDS = {
    "join-token": ["node", "token", "--uses", "64"],
    "executor-token": [
        "executor",
        "token",
        *(["--valid", "365d"] if os.environ.get("TUTTI_PROFILE") == "production" else []),
    ],
    "admin-token": [
        "token",
        "create",
        "--for",
        os.environ["BOOTSTRAP_ADMIN"],
        "--admin",
        "--purpose",
        "setup",
    ],
}
RESTORE_OPTIONS = (
    "blob-store",
    "s3-endpoint",
    "s3-region",
    "s3-credentials-file",
    "s3-ca-file",
    "s3-identity",
    "s3-identity-endpoint",
    "s3-encryption",
    "s3-kms-key",
    "outbound-proxy",
    "outbound-proxy-auth-file",
    "outbound-no-proxy",
)
FAILURES = (OSError, ValueError, http.client.HTTPException, subprocess.SubprocessError)


def log(message: str) -> None:
    print(message, file=sys.stderr, flush=True)


def call_secret(method: str, body: str | None = None) -> dict[str, str]:
    """Returns the values of the Secret."""
    path = f"/api/v1/namespaces/{(VOLUME / 'namespace').read_text().strip()}/secrets/{os.environ['BOOTSTRAP_SECRET']}"
    connection = http.client.HTTPSConnection(
        os.environ["KUBERNETES_SERVICE_HOST"],
        int(os.environ["KUBERNETES_SERVICE_PORT"]),
        timeout=TIMEOUT_SECONDS,
        context=ssl.create_default_context(cafile=VOLUME / "ca.crt"),
    )
    try:
        connection.request(
            method,
            path,
            body,
            {
                "Authorization": f"Bearer {(VOLUME / 'token').read_text().strip()}",
                "Content-Type": "application/merge-patch+json",
            },
        )
        response = connection.getresponse()
        text = response.read()
    finally:
        connection.close()
    if response.status != http.client.OK:
        raise OSError(
            f"{method} {path} returned status {response.status}: {text.decode(errors='replace')[:300]}"
        )
    return {
        key: base64.b64decode(value).decode(errors="replace")
        for key, value in json.loads(text).get("data", {}).items()
    }


def write_secret(values: dict[str, str]) -> None:
    call_secret("PATCH", json.dumps({"stringData": values}))


def is_member() -> bool:
    return (DATA / "cluster").exists()


def has_data() -> bool:
    return (DATA / "format").exists() and not (DATA / "format").read_text().startswith(
        "incomplete restore"
    )


def wait_until_others_are_empty() -> bool:
    """False if a cluster exists. A member that has not reported may have the data of one."""
    last_message = ""
    while True:
        try:
            secret = call_secret("GET")
            if "initialized" in secret:
                return False
            replicas = int((VOLUME / "replicas").read_text())
            silent = [
                str(index)
                for index in range(replicas)
                if index != INDEX and f"empty-{index}" not in secret
            ]
            if not silent:
                return True
            message = f"waiting until these members report an empty volume: {', '.join(silent)}"
        except FAILURES as failure:
            message = str(failure)
        if message != last_message:
            log(last_message := message)
        time.sleep(1)


def restore(location: str) -> None:
    flags = {
        name: os.environ.get("TUTTI_" + name.upper().replace("-", "_")) for name in RESTORE_OPTIONS
    }
    flags |= {
        "from": location,
        "at": os.environ.get("BOOTSTRAP_RESTORE_AT"),
        "data": str(DATA),
        "concurrency": os.environ.get("TUTTI_BACKUP_CONCURRENCY"),
    }
    log(f"restoring from {location}")
    subprocess.run(
        [
            "tutti",
            "admin",
            "restore",
            "-o",
            "text",
            *(f"--{name}={value}" for name, value in flags.items() if value),
        ],
        check=True,
    )


def recover() -> None:
    """Keeps the old directory. It continues after an interruption at any point."""
    recovered = DATA.with_name(DATA.name + ".recovered")
    if is_member():
        shutil.rmtree(recovered, ignore_errors=True)
        subprocess.run(
            ["tutti", "admin", "recover", "-o", "text", "--from", DATA, "--data", recovered],
            check=True,
        )
        DATA.rename(DATA.with_name(f"{DATA.name}.before-recovery-{int(time.time())}"))
    if recovered.exists():
        recovered.rename(DATA)
    if not has_data():
        sys.exit(f"bootstrap.recoverFrom is {SURVIVOR}, but the volume of that member is empty")


def initialize() -> None:
    is_founder = SURVIVOR == POD if SURVIVOR else INDEX == 0 and not is_member()
    if not is_founder:
        return
    if not wait_until_others_are_empty():
        log(
            "a cluster exists, so this member does not create, restore or recover one. To start again, uninstall the "
            "release and delete the volumes"
        )
        return
    if SURVIVOR:
        recover()
    elif (location := os.environ.get("BOOTSTRAP_RESTORE_FROM")) and not has_data():
        restore(location)
    subprocess.run(["tuttid", "--init-cluster"], check=True)


def missing_tokens(secret: dict[str, str]) -> list[str]:
    created = secret.get("join-token-time", "")
    is_old = not created.isdigit() or abs(time.time() - int(created)) > JOIN_TOKEN_RENEWAL_SECONDS
    return [key for key in TOKEN_COMMANDS if key not in secret or (key == "join-token" and is_old)]


def call_member(*arguments: str) -> Any:
    done = subprocess.run(
        ["tutti", *arguments, "-o", "json", "--server", f"unix:{DATA}/admin.sock"],
        capture_output=True,
        text=True,
        timeout=TIMEOUT_SECONDS,
        check=False,
    )
    if done.returncode != 0:
        raise OSError(f"cannot run 'tutti {' '.join(arguments)}' yet: {done.stderr.strip()}")
    return json.loads(done.stdout)


def expires_soon(admin_token: str) -> bool:
    """False for a revoked or expired token, which must not come back."""
    return any(
        admin_token.startswith(f"tutti_{listed['id']}_")
        and listed["expires_at"] / 1000 < time.time() + ADMIN_TOKEN_MARGIN_SECONDS
        for listed in call_member("token", "list", "--for", os.environ["BOOTSTRAP_ADMIN"])["tokens"]
    )


def create_token(key: str) -> None:
    write_secret(
        {key: call_member(*TOKEN_COMMANDS[key])["token"]}
        | ({"join-token-time": str(int(time.time()))} if key == "join-token" else {})
    )
    log(f"stored a new {key}")


def update_secret() -> bool:
    """True if nothing is left to do for now."""
    secret = call_secret("GET")
    if not is_member():
        if not has_data() and f"empty-{INDEX}" not in secret:
            write_secret({f"empty-{INDEX}": "true"})
        return "initialized" in secret
    if "initialized" not in secret:
        write_secret({"initialized": "true"})
    if missing_tokens(secret):
        # The members take turns, so that usually only one creates a token.
        time.sleep(5 * INDEX)
        secret = call_secret("GET")
        if "admin-token" in secret and expires_soon(secret["admin-token"]):
            create_token("admin-token")
        for key in missing_tokens(secret):
            create_token(key)
    return True


def watch() -> None:
    """It never exits, because the pod would then not be ready."""
    last_message = ""
    while True:
        try:
            is_settled, last_message = update_secret(), ""
        except FAILURES as failure:
            is_settled = False
            if str(failure) != last_message:
                log(last_message := str(failure))
        time.sleep(30 if is_settled else 2)


if __name__ == "__main__":
    try:
        {"init": initialize, "watch": watch}[sys.argv[1]]()
    except subprocess.CalledProcessError as failed:
        sys.exit(failed.returncode)
