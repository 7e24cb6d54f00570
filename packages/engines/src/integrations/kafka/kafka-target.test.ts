import { World } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { sleep } from '../../runtime/async/time.ts';
import { type KafkaProducer, kafkaTarget } from './index.ts';

/** The error of `@platformatic/kafka` when a broker responds with an error code. */
function refused(apiCode: number, message: string): Error {
  const own = Object.assign(new Error(message), { code: 'PLT_KFK_PROTOCOL', apiCode });
  const answer = new AggregateError([own], 'Received response with error while executing API Produce(v10)');
  return new AggregateError([new AggregateError([answer], 'produce failed 2 times.')], 'Producing messages failed.');
}

/** The same for KafkaJS. */
function refusedJs(code: number, message: string): Error {
  const own = Object.assign(new Error(message), { name: 'KafkaJSProtocolError', code });
  return Object.assign(new Error(message, { cause: own }), { name: 'KafkaJSNumberOfRetriesExceeded' });
}

const delivery = {
  id: 'abc',
  key: '21',
  body: { n: 1 },
  position: 7,
  attempt: 1,
  signal: new AbortController().signal,
};

describe('kafkaTarget', () => {
  test('requires all in-sync replicas, and partitions like the Java client', async () => {
    const seen: Parameters<KafkaProducer['send']>[0][] = [];
    const producer: KafkaProducer = { send: async (options) => seen.push(options) };
    await kafkaTarget(producer, { topic: 'orders' })(delivery);
    const headers = { id: 'abc', position: '7' };
    expect(seen).toMatchObject([{ acks: -1, messages: [{ topic: 'orders', key: '21', value: '{"n":1}', headers }] }]);
    expect(seen[0]!.partitioner()).toBe(-973932308 & 0x7fffffff);
  });

  test('rejects a send() that returns an Observable', async () => {
    const deliver = kafkaTarget({ send: () => ({ subscribe() {} }) } as never, { topic: 'orders' });
    await expect(deliver(delivery)).rejects.toMatchObject({
      retryable: true,
      message: expect.stringContaining('Observable'),
    });
  });

  test('fails if no partition has acknowledged the message', async () => {
    const deliver = kafkaTarget({ send: async () => [], sendBatch() {} }, { topic: 'orders' });
    await expect(deliver(delivery)).rejects.toMatchObject({ code: 'unavailable', retryable: true });
  });

  test('never lets a client produce in idempotent mode', async () => {
    const seen: unknown[] = [];
    const send = async (options: unknown) => seen.push(options);
    await kafkaTarget({ send }, { topic: 'orders' })(delivery);
    expect(seen).toMatchObject([{ idempotent: false }]);
    const numbering = { send, sendBatch: send, isIdempotent: () => true };
    expect(() => kafkaTarget(numbering, { topic: 'orders' })).toThrow('create the producer without that option');
  });

  test.each([
    ['@platformatic/kafka', refused],
    ['KafkaJS', refusedJs],
  ])("reports the broker's error through %s, and whether it is permanent", async (_client, errorOf) => {
    const told = (code: number, message: string): unknown =>
      kafkaTarget({ send: () => Promise.reject(errorOf(code, message)) }, { topic: 'orders' })(delivery);
    await expect(told(10, 'it is too large')).rejects.toMatchObject({
      message: 'topic orders can never accept this message: it is too large',
      retryable: false,
    });
    await expect(told(19, 'too few replicas')).rejects.toMatchObject({
      message: 'delivery to topic orders failed: too few replicas',
      retryable: true,
    });
    await expect(told(29, 'not for you')).rejects.toMatchObject({ retryable: true });
  });

  test('dead-letters an oversized message immediately, and keeps the order of a key during an outage', async () => {
    const world = new World({ seed: 1n });
    const node = world.node('a');
    node.start(() => {});
    const taken: string[] = [];
    const run = node.call(async (env) => {
      const outbox = memory(env).outbox();
      let isAway = true;
      const producer: KafkaProducer = {
        async send({ messages: [message] }) {
          if (message!.value.length > 10) throw refused(10, 'it is too large');
          if (isAway) throw refused(19, 'too few replicas');
          taken.push(message!.key + message!.value);
        },
      };
      const large = { key: 'large', body: 'x'.repeat(20) };
      await outbox.send(undefined, { key: 'a', body: 1 }, large, { key: 'a', body: 2 }, { key: 'b', body: 3 });
      const controller = new AbortController();
      const relaying = outbox.relay(kafkaTarget(producer, { topic: 'orders' }), controller);
      await sleep(env, 5000);
      expect(await outbox.deadLetters()).toMatchObject([{ key: 'large', why: expect.stringContaining('too large') }]);
      expect(taken).toEqual([]);
      isAway = false;
      await sleep(env, 20_000);
      controller.abort();
      await relaying;
    });
    await world.settle(run, 60_000);
    expect([taken.toSorted(), taken.indexOf('a1') < taken.indexOf('a2')]).toEqual([['a1', 'a2', 'b3'], true]);
  });

  test('rejects an invalid producer or topic', () => {
    const producer = { send: async () => {} };
    expect(() => kafkaTarget({} as never, { topic: 'a' })).toThrow(
      'producer must be a Producer of @platformatic/kafka',
    );
    expect(() => kafkaTarget(producer, {} as never)).toThrow('topic must be a non-empty string, not undefined');
    expect(() => kafkaTarget(producer, { topics: 'a' } as never)).toThrow('topic');
  });
});

test('does not blame an internal client error on the serializers', async () => {
  const send = () => Promise.reject(new TypeError("Cannot read properties of undefined (reading 'host')"));
  const delivery = { id: '1', key: 'a', body: 1, position: 1, attempt: 1, signal: new AbortController().signal };
  await expect(kafkaTarget({ send }, { topic: 'a' })(delivery)).rejects.toThrow(/\(reading 'host'\)$/);
});

test("rejects Confluent's producer immediately", () => {
  const producer = { async send() {}, sendBatch() {}, dependentAdmin() {} };
  expect(() => kafkaTarget(producer, { topic: 'orders' })).toThrow('your own delivery function');
});
