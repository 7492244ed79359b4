// Uses @platformatic/kafka, which needs topic IDs: node platformatic.cjs ADDRESS
const { Admin, Consumer, Producer, stringDeserializers, stringSerializers } = require('@platformatic/kafka');

const topic = 'platformatic';
const options = { clientId: topic, bootstrapBrokers: [process.argv[2]], timeout: 60000, connectTimeout: 60000 };

async function main() {
  const admin = new Admin(options);
  await admin.createTopics({ topics: [topic], partitions: 3, replicas: 3 });

  const producer = new Producer({ ...options, serializers: stringSerializers, idempotent: true });
  await producer.send({ messages: [{ topic, key: 'k', value: 'hello' }] });
  await producer.close();

  const consumer = new Consumer({ ...options, groupId: topic, deserializers: stringDeserializers });
  const stream = await consumer.consume({ topics: [topic], mode: 'earliest', autocommit: false, maxWaitTime: 100 });
  for await (const message of stream) {
    await message.commit();
    console.log(message.value);
    break;
  }
  await consumer.close(true);

  await admin.deleteTopics({ topics: [topic] });
  await admin.close();
}

main();
