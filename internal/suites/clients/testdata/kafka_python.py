"""Uses kafka-python's calls that ask for authorized operations: python kafka_python.py ADDRESS"""
import sys

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import NewTopic

address = sys.argv[1]
name = "kafka-python"

admin = KafkaAdminClient(bootstrap_servers=address)
admin.create_topics([NewTopic(name, 1, 3)])
assert name in admin.list_topics()
assert "READ" in admin.describe_topics([name])[0]["authorized_operations"]
assert len(admin.describe_cluster()["brokers"]) == 3

KafkaProducer(bootstrap_servers=address, compression_type="gzip").send(name, b"hello").get()
consumer = KafkaConsumer(name, bootstrap_servers=address, group_id=name, auto_offset_reset="earliest")
record = next(consumer)
consumer.commit()
assert admin.describe_consumer_groups([name])[0].state == "Stable"
consumer.close()

admin.delete_records({TopicPartition(name, 0): 1})
admin.delete_topics([name])
print(record.value.decode())
