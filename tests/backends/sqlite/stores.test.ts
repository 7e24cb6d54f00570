import { readFileSync } from 'node:fs';
import type { Stream } from '@quorate/engines';
import { defineActor, startActors } from 'quorate/actors';
import { describe, expect, test } from 'vitest';
import {
  compareWithModel,
  expectEarlierDeadLetters,
  expectSampleRuns,
  expectWakeUps,
  testQueueStore,
} from '../suites/queue-store.fixture.ts';
import { column, connect, newPath, openApplication } from './database.fixture.ts';

describe('the SQLite queue store', () => {
  const path = newPath();
  const open = async () => (await openApplication(path)).shared;

  testQueueStore(open);

  test('wakes an idle worker, also for delayed jobs', () => expectWakeUps(open));

  test('follows the model in queues that share the table', async () => {
    const { queues } = (await openApplication(newPath(), { synchronous: 'normal' })).shared.backend;
    await Promise.all([2, 3, 4].map((seed) => compareWithModel(queues!, seed)));
  });

  test('stores only a long payload apart from its job, also when the payload is replaced', async () => {
    const { db, shared } = await openApplication();
    const queue = shared.queue<string>('a');
    const countApart = () => column(db, 'select count(*) from quorate_job_data')[0];
    for (const data of ['short', 'long'.repeat(200), 'é"🎈', '', 'long again'.repeat(200)]) {
      const id = await queue.add(data, { dedupeKey: 'same', debounce: true });
      await queue.update(id, { priority: 1 });
      expect([(await queue.get(id))?.data, countApart()]).toEqual([data, data.startsWith('long') ? 1 : 0]);
    }
    await queue.work(() => {}).stopWhenEmpty();
    expect([await queue.purge('completed'), countApart()]).toEqual([1, 0]);
  });
});

describe('the index of the keys of a stream', () => {
  const entries = (count: number) => Array.from({ length: count }, (_, at) => ({ key: `k${at % 1000}`, body: '' }));

  async function expectKeyAt(stream: Stream<string, unknown>, positions: number[]): Promise<void> {
    const forwards = (await Array.fromAsync(stream.read({ key: 'k0' }))).map(({ position }) => position);
    const backwards = (await stream.browse({ key: 'k0', reverse: true })).events.map(({ position }) => position);
    expect({ forwards, backwards }).toEqual({ forwards: positions, backwards: positions.toReversed() });
  }

  test('is written in batches, and a search also finds the events that are not in it yet', async () => {
    const { db, shared } = await openApplication();
    const stream = shared.stream<string>('orders');
    const countIndexed = () => column(db, 'select count(*) from quorate_stream_key')[0];
    for (const count of [3000, 2000, 1001]) await stream.append(entries(count));
    expect(countIndexed()).toBe(5000);
    await expectKeyAt(stream, [1, 1001, 2001, 3001, 4001, 5001, 6001]);
    const { streams } = shared.backend;
    const [header] = (await streams!.load('orders', [{ set: 'header' }])).records;
    await streams!.trim('orders', 1000, header?.version ?? 0);
    expect(countIndexed()).toBe(4000);
  });

  test('is built by an upgrade, and is deleted with its stream', async () => {
    const { db, shared } = await openApplication();
    const stream = shared.stream<string>('orders');
    const indexed = () => column(db, "select json_extract(tail, '$.indexed') from quorate_stream")[0];
    await stream.append(entries(5000));
    db.exec(
      "drop table quorate_stream_key; update quorate_stream set tail = json_remove(substr(tail, 3), '$.indexed')",
    );
    await shared.prepare();
    expect(indexed()).toBe(5000);
    await expectKeyAt(stream, [1, 1001, 2001, 3001, 4001]);
    await stream.append(entries(1));
    await expectKeyAt(stream, [1, 1001, 2001, 3001, 4001, 5001]);
    await stream.delete();
    expect(column(db, 'select key from quorate_stream_key')).toEqual([]);
  });
});

test('a SQLite file of schema version 1 opens whole', async () => {
  const path = newPath();
  const db = connect(path);
  db.exec(readFileSync(new URL('testdata/v1.sql', import.meta.url), 'utf8'));
  db.close();
  const { shared } = await openApplication(path);
  const cart = defineActor('cart', {
    state: () => ({ items: [] as string[] }),
    calls: {},
    reads: { items: (self) => self.state.items },
  });
  const actors = await startActors(shared, { cart });
  expect({
    result: await shared.once('order', () => 'again'),
    value: (await shared.kv().get(['greeting'])).value,
    outboxes: await shared.outboxes(),
    items: await actors.cart('ann').items(),
  }).toMatchObject({ result: 'placed', value: 'hello', outboxes: [{ name: 'events', waiting: 1 }], items: ['tea'] });
  await expectSampleRuns(async () => shared);
});

test('the migration to version 4 indexes dead letters by key', async () => {
  const path = newPath();
  const open = async () => (await openApplication(path)).shared;
  const { db } = await openApplication(path);
  await expectEarlierDeadLetters(open, 'a', () =>
    db.exec(
      'update quorate_job set dedupe = null, record = substr(record, 3); update quorate_migration set version = 2',
    ),
  );
});

test('the migration to version 2 indexes the delayed jobs of unordered keys', async () => {
  const path = newPath();
  const options = { key: 'é/k', keyConcurrentMax: 2, delayMs: 3_600_000 };
  await (await openApplication(path)).shared.queue('mail').add('later', options);
  const db = connect(path);
  db.exec('update quorate_job set turn = null, record = substr(record, 3); update quorate_migration set version = 1');
  db.close();
  expect(await (await openApplication(path)).shared.queue('mail').cancelAll({ key: options.key })).toBe(1);
});
