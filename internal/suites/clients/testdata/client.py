"""confluent-kafka as a client for programs_test.go: client.py NAME ADDRESSES"""
import json
import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

name, timeout = sys.argv[1], 30
base = {"bootstrap.servers": sys.argv[2], "log_level": 0, "reconnect.backoff.max.ms": 500}
admin = AdminClient(base)
producer = Producer({**base, "enable.idempotence": True, "compression.type": "lz4"})
metadata = Consumer({**base, "group.id": name + "-txn"}).consumer_group_metadata()
consumer = in_txn = None


def create(topic):
    admin.create_topics([NewTopic(topic, 3, 3)], request_timeout=5)[topic].result()


def delete(topic):
    admin.delete_topics([topic], request_timeout=5)[topic].result()


def send(p, topic, values):
    outcomes = []
    for v in values:
        p.produce(topic, v, v, on_delivery=lambda error, _: outcomes.append(error))
    p.flush(timeout)
    assert outcomes == [None] * len(values), set(map(str, outcomes))


def poll():
    global consumer
    if consumer is None:
        consumer = Consumer({**base, "group.id": name, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 500,
                             "session.timeout.ms": 6000, "partition.assignment.strategy": "cooperative-sticky"})
        consumer.subscribe([name])
    return [m.value().decode() for m in consumer.consume(10000, 0.1) if not m.error()]


def transact(values, offset, commit):
    global in_txn
    p, in_txn = in_txn, None  # it is replaced after an error
    if p is None:
        p = Producer({**base, "transactional.id": name})
        p.init_transactions(timeout)
    p.begin_transaction()
    send(p, name + "-txn", values)
    p.send_offsets_to_transaction([TopicPartition(name, 0, offset)], metadata, timeout)
    (p.commit_transaction if commit else p.abort_transaction)(timeout)
    in_txn = p


calls = {"create": create, "delete": delete, "poll": poll, "transact": transact,
         "list": lambda: list(admin.list_topics(timeout=5).topics), "produce": lambda values: send(producer, name, values)}
for line in sys.stdin:
    call, *arguments = json.loads(line)
    try:
        result = {"values": calls[call](*arguments)}
    except Exception as error:
        result = {"error": repr(error)}
    print(json.dumps(result), flush=True)
