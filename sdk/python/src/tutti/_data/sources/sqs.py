"""Messages of an SQS queue. The cursor has their receipt handles, so the next check deletes them, which is after the commit."""

from __future__ import annotations

import urllib.parse

from tutti._data import s3
from tutti._data.sources.check import Check, Findings

_BATCH = 10
# Their receipt handles have to fit into the cursor.
_MESSAGES_MAX = 100


def run(check: Check) -> Findings:
    connection, queue = check.connection_of_kind("sqs"), check.settings["queue"]
    client = s3.aws_client(connection, "sqs")
    with s3.translated_errors(connection, f"read the queue {queue}"):
        url = queue if "://" in queue else client.get_queue_url(QueueName=queue)["QueueUrl"]
        location = urllib.parse.urlsplit(url)
        findings = Findings(check, f"sqs://{location.netloc}", location.path.strip("/"))
        committed = check.cursor["handles"] if check.cursor and check.cursor["queue"] == url else []
        for start in range(0, len(committed), _BATCH):
            # A message that is not deleted comes again, and is dropped by its ID.
            client.delete_message_batch(QueueUrl=url, Entries=[{"Id": str(number), "ReceiptHandle": handle}
                                                               for number, handle in enumerate(committed[start:start + _BATCH])])
        attributes = client.get_queue_attributes(QueueUrl=url, AttributeNames=["ApproximateNumberOfMessages"])["Attributes"]
        waiting = int(attributes["ApproximateNumberOfMessages"])
        handles: list[str] = []
        while not findings.is_full() and len(handles) < _MESSAGES_MAX:
            # Without a wait, SQS samples only some of its servers.
            messages = client.receive_message(QueueUrl=url, MaxNumberOfMessages=_BATCH, WaitTimeSeconds=int(waiting > len(handles)),
                                              **({"VisibilityTimeout": 0} if check.is_test else {})).get("Messages", [])
            for message in messages:
                if not findings.is_full():
                    findings.add_message(message["MessageId"], message["Body"].encode(), {})
                    handles.append(message["ReceiptHandle"])
            if not messages or check.is_test:
                break
    findings.cursor = {"queue": url, "handles": handles}
    findings.more = bool(handles)
    findings.lag = max(0, waiting - len(handles)) if handles else 0
    return findings
