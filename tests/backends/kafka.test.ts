import { Producer, stringSerializers } from '@platformatic/kafka';
import { type KafkaJsProducer, type KafkaProducer, kafkaTarget } from '@quorate/engines/kafka';
import { memory } from '@quorate/engines/memory';
import { kafkaPartitionOf } from '@quorate/patterns/partitioning';
import { Kafka, logLevel } from 'kafkajs';
import { afterEach, describe, expect, test } from 'vitest';
import { KafkaCluster, kcat, newerLibrary } from '../servers/kafka-cluster.fixture.ts';

const path = kcat();
const library = newerLibrary();
if (path === undefined) console.log('skipped: kcat is not installed (Debian: kcat)');
else if (library === undefined)
  console.log('skipped for @platformatic/kafka: it needs a newer librdkafka than Debian’s (conda-forge: librdkafka)');

const TOPIC = 'orders';
const KEYS = ['21', 'foobar', 'ü', 'customer 7', ''];
const MESSAGES_PER_KEY = 20;

let cluster: KafkaCluster | undefined;
afterEach(async () => {
  await cluster?.stop();
  cluster = undefined;
});

/** Sends interleaved messages for several keys, and checks what the consumer reads. */
async function relayed(producer: KafkaProducer | KafkaJsProducer): Promise<void> {
  const shared = memory();
  const outbox = shared.outbox<{ n: number }>();
  const numbers = Array.from({ length: MESSAGES_PER_KEY }, (_, n) => n);
  const messages = numbers.flatMap((n) => KEYS.map((key) => ({ key, body: { n } })));
  await outbox.send(undefined, ...messages);
  const relaying = outbox.relay(kafkaTarget(producer, { topic: TOPIC }));
  const records = await cluster!.read(messages.length);
  await shared.close();
  await relaying;
  for (const key of KEYS) {
    const own = records.filter((record) => record.key === key);
    expect(own.map((record) => JSON.parse(record.payload).n)).toEqual(numbers);
    expect(new Set(own.map((record) => record.partition))).toEqual(new Set([kafkaPartitionOf(key, 4)]));
    const positions = own.map(({ headers }) => Number(headers[3]));
    expect(positions).toEqual([...positions].sort((a, b) => a - b));
  }
  expect(new Set(records.map(({ headers: [name, id] }) => `${name} ${id}`)).size).toBe(messages.length);
}

describe.skipIf(path === undefined)('Kafka', () => {
  test('with KafkaJS: outbox messages arrive in order per key, in the partitions that the Java client would choose', async () => {
    cluster = await KafkaCluster.start(path!, TOPIC);
    const kafka = new Kafka({ brokers: [...cluster.brokers], logLevel: logLevel.NOTHING });
    const producer = kafka.producer();
    await producer.connect();
    await relayed(producer);
    await producer.disconnect();
  });

  test.skipIf(library === undefined)(
    'with @platformatic/kafka: outbox messages arrive in order per key, in the same partitions',
    async () => {
      cluster = await KafkaCluster.start(path!, TOPIC, library);
      const producer = new Producer({
        clientId: 'outbox',
        bootstrapBrokers: [cluster.bootstrapAddress],
        serializers: stringSerializers,
      });
      await relayed(producer);
      await producer.close();
    },
  );
});

test.each([undefined, { key: stringSerializers.key }])(
  'a producer of @platformatic/kafka with the serializers %j is refused',
  async (serializers) => {
    const producer = new Producer({
      clientId: 'outbox',
      bootstrapBrokers: ['127.0.0.1:1'],
      ...(serializers && { serializers }),
    });
    expect(() => kafkaTarget(producer as never, { topic: TOPIC })).toThrow('{ serializers: stringSerializers }');
    await producer.close();
  },
);
