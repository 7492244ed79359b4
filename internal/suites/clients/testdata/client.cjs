// kafkajs as a client for programs_test.go: node client.cjs NAME ADDRESSES
const readline = require('node:readline');
const { Kafka, logLevel, Partitioners } = require('kafkajs');

const [name, addresses] = process.argv.slice(2);
const retry = { maxRetryTime: 1000, retries: 10 };
const kafka = new Kafka({ brokers: addresses.split(','), logLevel: logLevel.NOTHING, retry });
const options = { idempotent: true, maxInFlightRequests: 1, createPartitioner: Partitioners.DefaultPartitioner, retry };
const received = [];
const clients = {};

// Calls work with a connected client, which it replaces after an error.
async function use(role, create, work) {
  const client = clients[role] ?? create();
  delete clients[role];
  await client.connect();
  const result = await work(client);
  clients[role] = client;
  return result;
}

const administer = work => use('admin', () => kafka.admin(), work);
const records = (topic, values) => ({ topic, messages: values.map(value => ({ key: value, value })) });

async function consume() {
  const consumer = kafka.consumer({ groupId: name, sessionTimeout: 6000, heartbeatInterval: 1000, maxWaitTimeInMs: 500 });
  // kafkajs restarts a consumer only after some errors.
  consumer.on(consumer.events.CRASH, event => event.payload.restart || delete clients.consumer);
  await consumer.connect();
  await consumer.subscribe({ topic: name, fromBeginning: true });
  clients.consumer = consumer;
  await consumer.run({ eachMessage: async ({ message }) => received.push(message.value.toString()) });
}

const calls = {
  create: topic => administer(a => a.createTopics({ topics: [{ topic, numPartitions: 3, replicationFactor: 3 }] })),
  list: () => administer(a => a.listTopics()),
  delete: topic => administer(a => a.deleteTopics({ topics: [topic] })),
  produce: values => use('producer', () => kafka.producer(options), p => p.send(records(name, values))),
  poll: async () => {
    if (!clients.consumer) await consume();
    return received.splice(0);
  },
  transact: (values, offset, commit) => use('transactions', () => kafka.producer({ ...options, transactionalId: name }), async p => {
    const t = await p.transaction();
    await t.send(records(`${name}-txn`, values));
    await t.sendOffsets({ consumerGroupId: `${name}-txn`, topics: [{ topic: name, partitions: [{ partition: 0, offset: `${offset}` }] }] });
    await (commit ? t.commit() : t.abort());
  }),
};

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [call, ...rest] = JSON.parse(line);
    const result = await calls[call](...rest).then(
      values => (call === 'list' || call === 'poll' ? { values } : {}),
      error => ({ error: `${error}` }));
    console.log(JSON.stringify(result));
  }
  process.exit();
}

main();
