import { expect, test, vi } from 'vitest';
import { simulated } from '../api/simulated.fixture.ts';
import { memory } from '../backends/memory/index.ts';
import { webhookTarget } from '../integrations/webhooks/index.ts';
import { sleep } from './async/time.ts';
import { contentFingerprint } from './identity.ts';

const MISMATCH = { code: 'mismatch', outcome: 'not-applied' };

test('the fingerprint is a stored format', () => {
  expect(contentFingerprint('ann', { b: [1, new Date(0)], a: null })).toBe('7ce5a1777ee562e8');
});

test('a codec hides fingerprints, and repeats are recognised although it never encodes one alike', async () => {
  let count = 0;
  const codec = {
    encode: (text: string) => `${count++} ${btoa(text)}`,
    decode: (text: string) => atob(text.split(' ')[1]!),
  };
  await using shared = memory({ codec });
  const { queues, streams } = shared.backend;
  const spies = [
    ...(['add', 'post', 'exchange'] as const).map((name) => vi.spyOn(queues as never, name)),
    vi.spyOn(streams!, 'append'),
  ];
  const [queue, stream] = [shared.queue('q'), shared.stream('s')];
  const desk = shared.workflow('desk', async (wf) => {
    await (await wf.request('ask')).reply('yes');
    return wf.restart(undefined);
  });
  await desk.start('1', undefined);
  desk.work();
  for (const send of [
    (data: string) => queue.addMany([1, 2].map(() => ({ data, id: '1' }))),
    (body: string) => stream.append([1, 2].map(() => ({ body, key: 'k', id: '1' }))),
    (value: string) => desk.request('1', 'ask', value, { dedupeKey: '1' }),
    (value: string) => desk.signal('1', 'note', value, { dedupeKey: '1' }),
  ]) {
    await send('ann');
    await send('ann');
    await expect(send('bob')).rejects.toMatchObject(MISMATCH);
  }
  const written = JSON.stringify(spies.map(({ mock }) => mock.calls));
  for (const key of [undefined, 'k']) expect(written).not.toContain(contentFingerprint(key, 'ann'));
});

test('jobs and events without a chosen id have no fingerprint', () =>
  simulated(async (shared, _env, { queues, streams }) => {
    const [add, append] = [vi.spyOn(queues, 'add'), vi.spyOn(streams, 'append')];
    await shared.queue('q').addMany([{ data: 1 }, { data: 2, dedupeKey: 'd' }]);
    await shared.stream('s').append([{ key: 'k', body: 1 }]);
    const items = [...add.mock.calls[0]![1], ...append.mock.calls[0]![1].events];
    expect(items.map(({ fingerprint }) => fingerprint)).toEqual([undefined, undefined, undefined]);
    await shared.close();
  }));

test('a dedupeKey merges only signals with the same name', () =>
  simulated(async (shared) => {
    const orders = shared.workflow('orders', async () => {});
    await orders.start('7');
    for (const name of ['paid', 'paid', 'packed']) await orders.signal('7', name, 1, { dedupeKey: '7' });
    expect((await orders.get('7'))?.signals.map(({ name }) => name)).toEqual(['paid', 'packed']);
  }));

test('a signal with a dedupeKey reads few earlier ones, and a later run with the same id starts afresh', () =>
  simulated(async (shared, _env, { queues }) => {
    const idle = shared.workflow('idle', async () => {});
    const send = (n: number, value: unknown) => idle.signal('1', 'n', value, { dedupeKey: `${n}` });
    const load = vi.spyOn(queues, 'load');
    await idle.start('1', undefined);
    for (let n = 0; n < 200; n++) await send(n, n);
    const pages = await Promise.all(load.mock.results.map(({ value }) => value));
    expect(pages.flatMap(({ records }) => records.flat()).length).toBeLessThan(600);
    for (const n of [0, 100, 199]) await expect(send(n, 'other')).rejects.toMatchObject(MISMATCH);
    await idle.terminate('1');
    await idle.delete('1');
    await idle.start('1', undefined);
    await send(100, 'other');
    await expect(send(100, 100)).rejects.toMatchObject(MISMATCH);
    await shared.close();
  }));

test('a reply goes only to a repeat of its request, even if the run has forgotten the key', () =>
  simulated(async (shared) => {
    const desk = shared.workflow('desk', async (wf, isFirst: boolean) => {
      const question = await wf.request('ask');
      await question.reply(question.value);
      for (let n = 0; isFirst && n < 1000; n++) await wf.receive('n');
      return wf.restart(false);
    });
    await desk.start('1', true);
    desk.work();
    await desk.request('1', 'ask', 'ann', { dedupeKey: 'a' });
    await Promise.all(Array.from({ length: 1000 }, (_, n) => desk.signal('1', 'n', n, { dedupeKey: `${n}` })));
    await desk.request('1', 'ask', 'after the restart');
    await expect(desk.request('1', 'ask', 'bob', { dedupeKey: 'a' })).rejects.toMatchObject(MISMATCH);
    for (const n of [0, 999]) {
      await desk.signal('1', 'n', n, { dedupeKey: `${n}` });
      await expect(desk.signal('1', 'n', -1, { dedupeKey: `${n}` })).rejects.toMatchObject(MISMATCH);
    }
    await shared.close();
  }));

test('a saga with a reused id has new step keys, and one of an earlier release keeps its keys', () =>
  simulated(async (shared, env, { logs, records }) => {
    const keys: string[] = [];
    const sagas = shared.sagas('s', [{ name: 'pay', run: (_scope, { key }) => keys.push(key) }], { keepMs: 1000 });
    const bytes = (value: object): Uint8Array => new TextEncoder().encode(JSON.stringify(value));
    await records.put('saga/s/open/0/old', bytes({ by: 'a' }), 0n);
    await logs.append('saga/s/log/old', 0n, bytes({ kind: 'begun', input: 0, by: 'a', version: 1, steps: ['pay'] }));
    await sagas.run('old', 0);
    for (const year of [2027, 2028]) {
      await sagas.run('ann', year);
      await sleep(env, 2000);
      await records.removeIfOver!('saga/s/ended/ann');
    }
    expect([keys[0], new Set(keys).size]).toEqual(['saga/s/log/old/pay/forward/1', 3]);
    await shared.close();
  }));

test('webhook-id differs between streams, has no full stop, and stays the same for a dead letter', async () => {
  await using shared = memory({ onWarning() {} });
  const ids: string[] = [];
  const fetch = async (_url: string, { headers }: { headers: Record<string, string> }) => ({
    status: ids.push(headers['webhook-id']!) && 410,
  });
  const target = webhookTarget({ url: 'https://example.com/', secret: `whsec_${'A'.repeat(44)}`, fetch });
  const [created, paid] = [shared.stream('created'), shared.stream('paid')];
  for (const stream of [created, paid]) await stream.append([{ id: 'order.7', key: 'ann', body: {} }]);
  for (const stream of [created, paid, paid.deadLetters('hooks')])
    await stream.consume('hooks', target, { whenPoisoned: 'skip' }).stopWhenCaughtUp();
  expect(ids).toEqual([expect.stringMatching(/^\w+$/), expect.not.stringMatching(ids[0]!), ids[1]]);
});
