"""Messages of a Kafka topic. The offsets are the cursor; no consumer group is joined, and nothing is committed to Kafka."""

from __future__ import annotations

import contextlib
import time
from typing import Any

from tutti._data.drivers import require
from tutti._data.errors import DataError
from tutti._data.sources.check import Check, Findings

_kafka = require("confluent_kafka", "kafka")

_REQUIRED = {"enable.auto.commit": False, "enable.auto.offset.store": False, "auto.offset.reset": "error", "enable.partition.eof": True}
_DEFAULTS = {"group.id": "tutti", "isolation.level": "read_committed", "fetch.wait.max.ms": 50, "queued.max.messages.kbytes": 4096}


def run(check: Check) -> Findings:
    connection, topic = check.connection_of_kind("kafka"), check.settings["topic"]
    if reserved := connection.options.keys() & {*_REQUIRED, "bootstrap.servers"}:
        raise connection.error(f"a source sets the option {min(reserved)} itself")
    servers = connection.url.partition("://")[2].strip("/")
    findings = Findings(check, f"kafka://{servers.partition(',')[0]}", topic)
    causes: list[Any] = []
    try:
        settings = _DEFAULTS | connection.options | _REQUIRED | {"bootstrap.servers": servers, "error_cb": causes.append}
        with contextlib.closing(_kafka.Consumer(settings)) as consumer:
            _read(check, consumer, topic, findings)
    except _kafka.KafkaException as error:
        # Closing the consumer has delivered the cause of a timeout, such as a failed login.
        raise connection.error(f"cannot read the topic {topic}: {'; '.join(cause.str() for cause in [error.args[0], *causes[:1]])}") from None
    return findings


def _read(check: Check, consumer: Any, topic: str, findings: Findings) -> None:
    timeout = min(10, check.timeout / 3)
    metadata = consumer.list_topics(topic, timeout).topics[topic]
    if metadata.error:
        raise _kafka.KafkaException(metadata.error)
    ranges = {number: consumer.get_watermark_offsets(_kafka.TopicPartition(topic, number), timeout) for number in metadata.partitions}
    offsets = {number: low for number, (low, _) in ranges.items()}
    if check.cursor and check.cursor["topic"] == topic:
        offsets |= {int(number): offset for number, offset in check.cursor["offsets"].items()}
    elif not check.from_beginning:
        for found in consumer.offsets_for_times([_kafka.TopicPartition(topic, number, check.create_time) for number in ranges], timeout):
            high = ranges[found.partition][1]
            offsets[found.partition] = min(found.offset, high) if found.offset >= 0 else high
    _check_ranges(topic, offsets, ranges)
    unread = {number for number, (_, high) in ranges.items() if offsets[number] < high}
    consumer.assign([_kafka.TopicPartition(topic, number, offsets[number]) for number in unread])
    deadline = time.monotonic() + timeout
    while unread and not findings.is_full() and time.monotonic() < deadline:
        if (message := consumer.poll(0.1)) is None:
            continue
        number = message.partition()
        if not message.error():
            offsets[number] = message.offset() + 1
            _add_message(findings, message)
        elif message.error().code() == _kafka.KafkaError._PARTITION_EOF:
            # Transaction markers and aborted messages have offsets, but are never delivered.
            offsets[number] = max(offsets[number], message.offset())
            unread.discard(number)
        else:
            raise _kafka.KafkaException(message.error())
    findings.lag = sum(max(0, ranges[number][1] - offsets[number]) for number in unread)
    findings.cursor = {"topic": topic, "offsets": {str(number): offsets[number] for number in sorted(offsets)}}


def _check_ranges(topic: str, offsets: dict[int, int], ranges: dict[int, tuple[int, int]]) -> None:
    for number, offset in offsets.items():
        low, high = ranges.get(number, (0, 0))
        if not low <= offset <= high:
            raise DataError(f"partition {number} of {topic} has the offsets {low} to {high}, but the source is at {offset}, so messages "
                            "may be lost. To continue, delete the source and push it again")


def _add_message(findings: Findings, message: Any) -> None:
    if message.value() is not None:  # A tombstone has no value.
        headers = {name: (value or b"").decode(errors="replace") for name, value in message.headers() or () if name.startswith("ce_")}
        # A topic that is created again reuses its offsets, so the timestamp is part of the ID.
        findings.add_message(f"{message.topic()}/{message.partition()}/{message.offset()}/{message.timestamp()[1]}", message.value(), headers)
