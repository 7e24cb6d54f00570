import { readFileSync } from 'node:fs';
import { sandbox } from 'quorate/testing';
import { expect, test } from 'vitest';

const sample = readFileSync(new URL('samples/triggers/format-1.json', import.meta.url), 'utf8');
const { action, records } = JSON.parse(sample);
const bytesOf = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));

test('an early action of the first format waits for a listed trigger, and then reaches its run', async () => {
  await using box = sandbox({ now: Date.UTC(2030, 0, 1) });
  const shared = box.instance();
  const runs = shared.workflow('runs', (wf) => wf.receive('item'));
  const orders = shared.stream('orders');
  await orders.append([{ key: 'a', body: 1 }]);
  for (const [key, value] of Object.entries(records)) await shared.backend.records.put(key, bytesOf(value), 0n);
  const job = { ...action, isNamed: true, priority: 0, delayMs: 0, keyConcurrentMax: 1, replaces: false };
  await shared.backend.queues!.add('quorate/actions/workflow/runs', [job]);
  runs.work();
  await box.advance(30_000);
  runs.on(orders, ({ key }) => ({ start: key }), { from: 'earliest' });
  await box.advance(10_000);
  expect(await runs.result('a')).toBe('paid');
});

test('the failed attempts of an outbox in the first format count for the next relay', async () => {
  await using box = sandbox();
  const shared = box.instance();
  const outbox = shared.outbox('hooks');
  await outbox.send(undefined, { key: 'a', body: 1 });
  const first = Promise.withResolvers<{ position: number; id: string }>();
  const stopping = new AbortController();
  const fail = (delivery: { position: number; id: string }): never => {
    first.resolve(delivery);
    stopping.abort();
    throw new Error('interrupted');
  };
  await box.result(outbox.relay(fail, { signal: stopping.signal }));
  const { position, id } = await first.promise;
  await shared.backend.records.put('outbox-attempts/hooks', bytesOf([[position, id, 7]]), 0n);
  const attempts: number[] = [];
  void outbox.relay(({ attempt }) => void attempts.push(attempt));
  await box.advance(5000);
  expect(attempts).toEqual([8]);
});
