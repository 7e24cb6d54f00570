/** Cases for event streams: first the port, then the feature on top of it. */
import type { NewStreamEvent, StoredStreamEvent } from '../../ports/stream-store.ts';
import { sleep } from '../../runtime/async/time.ts';
import { randomId } from '../../runtime/random-id.ts';
import { expectEqual, expectThat } from '../expect.ts';
import { type EngineCase, hasOneWriter, withClients } from '../subject.ts';
import { streamKeyCases } from './stream-keys.ts';
import { streamLifeCycleCases } from './stream-life-cycle.ts';
import { bodiesOf, entries, QUICK, type StreamWorld, streamCase } from './stream-world.ts';

const ALL = { after: 0, limit: 1000 };
const ANY_SIZE = 2 ** 20;

/** Stores one event for each hash in a stream of two partitions, and numbers them. */
async function put(
  { store, name, subject }: StreamWorld,
  hashes: readonly number[],
  fields: Partial<NewStreamEvent> = {},
) {
  const events = hashes.map((hash) => ({
    id: randomId(subject.env),
    key: 'k',
    hash,
    body: '1',
    headers: '',
    ...fields,
  }));
  const append = { id: randomId(subject.env), mayRepeat: true, partitions: 2, events };
  await store.create(name, 2);
  await store.append(name, append);
  while (await store.sequence?.(name));
  return append;
}

const storeCases: readonly EngineCase[] = [
  streamCase('events are numbered without gaps, and a repeated append is ignored', async (world) => {
    const { store, name } = world;
    expectEqual((await store.load(name, [])).offsets, [], 'a stream that does not exist');
    await store.append(name, await put(world, [1, 2, 3]));
    await store.create(name, 9);
    await put(world, [2 ** 31 - 1]);
    const places = (await store.read(name, [ALL], ANY_SIZE)).map(({ position, partition, offset }) => [
      position,
      partition,
      offset,
    ]);
    expectEqual(places.join(' '), '1,1,1 2,0,1 3,1,2 4,1,3', 'the places');
    const { head, offsets, hasUnsequenced } = await store.load(name, []);
    expectEqual([head, offsets, hasUnsequenced], [4, [1, 3], false], 'the counters');
    const [second, ...others] = await store.read(name, [{ partition: 1, after: 1, limit: 1 }], 0);
    expectEqual([second?.position, second?.body, others], [3, '', []], 'a range of one partition without bodies');
    expectThat((await store.names()).includes(name), 'the stream is not listed');
  }),

  streamCase('keys, headers and bodies are returned unchanged', async (world) => {
    const fields = {
      key: ' ü \'"{,}\u0001😀\n\\ ',
      headers: '{"a":"\\u0000"}',
      body: '{"b": "\\u0000\\ud800😀",  "a":1e400}',
    };
    for (const hashes of [[0], [0, 0]]) await put(world, hashes, fields);
    const found = (await world.store.read(world.name, [ALL], ANY_SIZE)).map(({ key, headers, body }) => ({
      key,
      headers,
      body,
    }));
    expectEqual(found, [fields, fields, fields], 'the events');
  }),

  streamCase('a read is bounded in bytes, and returns a body of the largest size', async (world) => {
    const body = JSON.stringify('x'.repeat(2 ** 20 - 2));
    for (const fields of [{}, {}, { body }, { body }]) await put(world, [0], fields);
    const sizes = async (after: number, partition?: number): Promise<number[]> =>
      (await world.store.read(world.name, [{ partition, after, limit: 9 }], 1000)).map((each) => each.body.length);
    expectEqual([await sizes(0), await sizes(2), await sizes(2, 0)], [[1, 1], [2 ** 20], [2 ** 20]], 'the sizes');
  }),

  streamCase('large and small bodies keep their order', async ({ store, name, subject }) => {
    const bodies = [5000, 1, 6000, 7000, 2].map((length) => JSON.stringify('ü'.repeat(length)));
    const events = bodies.map((body) => ({ id: randomId(subject.env), key: 'k', hash: 0, body, headers: '' }));
    await store.append(name, { id: randomId(subject.env), mayRepeat: false, partitions: 1, events });
    while (await store.sequence?.(name));
    const read = async (sizeMax: number) => (await store.read(name, [ALL], sizeMax)).map(({ body }) => body);
    expectEqual([await read(ANY_SIZE), await read(0)], [bodies, ['', '', '', '', '']], 'the bodies');
  }),

  streamCase('ranges are read in their order, and a key is found in both directions', async (world) => {
    const { store, name } = world;
    await put(world, Array(1100).fill(0));
    await put(world, [1, 1], { key: 'other' });
    await put(world, Array(1100).fill(0));
    const positions = async (...ranges: { partition?: number; after: number; limit: number }[]) =>
      (await store.read(name, ranges, ANY_SIZE)).map(({ position }) => position);
    expectEqual(
      await positions({ after: 2200, limit: 5 }, { after: 255, limit: 2 }),
      [2201, 2202, 256, 257],
      'by position',
    );
    const inPartitions = await positions(
      { partition: 1, after: 1, limit: 1 },
      { partition: 0, after: 1023, limit: 2 },
      { partition: 0, after: 1099, limit: 2 },
    );
    expectEqual(inPartitions, [1102, 1024, 1025, 1100, 1103], 'by offset');
    const find = (beyond: number, isReversed: boolean, limit: number = 3) =>
      store.find(name, { key: 'k', hash: 0, beyond, isReversed, limit });
    expectEqual([await find(1099, false), await find(2201, false)], [[1100, 1103, 1104], [2202]], 'forwards');
    expectEqual(
      [await find(1104, true), await find(1026, true), await find(2, true)],
      [[1103, 1100, 1099], [1025, 1024, 1023], [1]],
      'backwards',
    );
    expectEqual(
      [(await find(1000, false, 1000)).at(-1), (await find(2203, true, 1000)).at(-1)],
      [2002, 1203],
      'whole pages',
    );
    await store.trim(name, 1000, 0);
    expectEqual(
      [await find(0, false), await find(1003, true)],
      [
        [1001, 1002, 1003],
        [1002, 1001],
      ],
      'after a page',
    );
    await store.trim(name, 1101, 0);
    expectEqual([await find(0, false), await find(1104, true)], [[1103, 1104, 1105], [1103]], 'after trimming');
  }),

  streamCase('a reminder is kept once, until it is forgotten', async ({ store, name }) => {
    const times = async () =>
      (await store.reminders()).earliest.flatMap(({ stream, atMs }) => (stream === name ? atMs : []));
    // They are not due, so no coordinator handles them, and earlier than those of other cases.
    const atMs = (await store.reminders()).nowMs + 30_000;
    for (const each of [atMs + 1, atMs, atMs]) await store.remind(name, each);
    expectEqual(await times(), [atMs, atMs + 1], 'the reminders');
    for (const each of [atMs, atMs + 1]) await store.forget(name, each);
    expectEqual(await times(), [], 'the reminders afterwards');
  }),

  streamCase('a record changes only if it has the expected version', async ({ store, name }) => {
    await store.create(name, 2);
    const write = (slot: number, expected: number, version: number, value?: string) => ({
      set: 'a/ü',
      slot,
      expected,
      version,
      value,
    });
    const big = 2 ** 44;
    const swap = (...writes: ReturnType<typeof write>[]) => store.swap(name, writes, false);
    expectEqual(
      await swap(write(0, 0, big, 'x'), write(1, 0, 7, 'y'), write(2, 5, 6, 'z')),
      [true, true, false],
      'creations',
    );
    expectEqual(await swap(write(0, 0, 3, 'no'), write(1, 8, 3)), [false, false], 'conflicts');
    expectEqual(await swap(write(0, big, big - 1, ' "\\ '), write(1, 7, 3)), [true, true], 'a change and a deletion');
    const records = (await store.load(name, [{ set: 'a/ü' }])).records.map(({ set, slot, version, value }) => [
      set,
      slot,
      version,
      value,
    ]);
    expectEqual(records, [['a/ü', 0, big - 1, ' "\\ ']], 'the records');
    expectEqual((await store.load(name, [{ set: 'a' }])).records, [], 'the records of another set');
    const inSlot = async (slot: number) => (await store.load(name, [{ set: 'a/ü', slots: [slot] }])).records.length;
    expectEqual(await inSlot(0), 1, 'the records of one slot');
    expectEqual(await swap(write(1, 0, 4, 'y'), write(2, 0, 5, 'z')), [true, true], 'further creations');
    expectEqual(await swap(write(1, 9, 6, 'no'), write(2, 5, 6, 'w')), [false, true], 'one of two changes');
    expectEqual(await swap(write(1, 4, 8), write(2, 5, 8)), [true, false], 'one of two deletions');
    const rivals = await Promise.all([1, 2, 3].map((version) => swap(write(0, big - 1, version, 'w'))));
    expectEqual(rivals.filter(([isApplied]) => isApplied).length, 1, 'the winners among concurrent writes');
  }),

  streamCase('an exchange writes only under the expected header, and then reads and loads', async (world) => {
    const { store, name } = world;
    if (store.exchange === undefined) return;
    await put(world, [0, 1, 0]);
    const writes = [0, 9].map((expected, slot) => {
      return { set: 's', slot, expected, version: 5, value: 'x', thenRead: { partition: slot, after: 1, limit: 9 } };
    });
    const exchange = async (headerVersion: number): Promise<unknown[]> => {
      const { results, state } = await store.exchange!(name, {
        headerVersion,
        writes,
        wakes: false,
        selections: [{ set: 's' }],
      });
      const read = results.map((result) =>
        typeof result === 'boolean' ? result : result.map(({ position }) => position),
      );
      return [...read, state.offsets, state.records.map(({ version }) => version)];
    };
    expectEqual(await exchange(1), [false, false, [2, 1], []], 'with another header');
    expectEqual(await exchange(0), [[3], false, [2, 1], [5]], 'with the expected header');
  }),

  streamCase('a numbering from a load gives its events the planned places, and applies only once', async (world) => {
    const { store, name, subject } = world;
    await put(world, [0, 1]);
    const append = (hash: number, body: string) => {
      const events = [{ id: randomId(subject.env), key: 'key', hash, body, headers: '' }];
      return store.append(name, { id: randomId(subject.env), mayRepeat: false, partitions: 2, events });
    };
    await append(1, '"first"');
    await append(1, '"second"');
    const { numbering } = await store.load(name, [], true);
    if (numbering === undefined) return;
    expectEqual([numbering.after, numbering.head, numbering.offsets], [2, 4, [1, 3]], 'the plan');
    await append(0, '"later"');
    const range = { partition: 1, after: 1, limit: 9 };
    const apply = async (slot: number): Promise<unknown> => {
      if (store.exchange === undefined) return (await store.number!(name, numbering, [range]))?.[0];
      const writes = [{ set: 's', slot, expected: 0, version: 5, value: 'x', thenRead: range }];
      return (await store.exchange(name, { numbering, headerVersion: 0, writes, wakes: false, selections: [] }))
        .results[0];
    };
    const returned = (await apply(0)) as readonly StoredStreamEvent[];
    const stored = await store.read(name, [range], ANY_SIZE);
    expectEqual(stored.map(({ position, body }) => position + body).join(), '3"first",4"second"', 'the stored events');
    const fieldsOf = (event: StoredStreamEvent): unknown => Object.entries(event).sort();
    expectEqual(returned.map(fieldsOf), stored.map(fieldsOf), 'the returned events');
    await apply(1);
    const { head, hasUnsequenced } = await store.load(name, []);
    expectEqual([head, hasUnsequenced], [4, true], 'the counters after a repetition');
  }),

  streamCase('trimming deletes the oldest events, and the numbers continue', async (world) => {
    const { store, name } = world;
    await put(world, [0, 1, 0]);
    await store.trim(name, 3, 7);
    for (const _ of [1, 2]) await store.trim(name, 2, 0);
    await put(world, [1]);
    const positions = async (partition?: number) =>
      (await store.read(name, [{ ...ALL, partition }], ANY_SIZE)).map(({ position }) => position);
    expectEqual([await positions(), await positions(0), await positions(1)], [[3, 4], [3], [4]], 'the positions');
  }),

  streamCase('events that were numbered together are read and trimmed from any of them', async (world) => {
    const { store, name } = world;
    const hashes = Array.from({ length: 70 }, (_, at) => Number(at % 3 === 0));
    await put(world, hashes);
    const all = await store.read(name, [ALL], ANY_SIZE);
    for (const through of [0, 1, 14, 15, 40, 69, 70]) {
      await store.trim(name, through, 0);
      for (const partition of [undefined, 0, 1]) {
        const range = { partition, after: through >> 2, limit: 17 + (through >> 1) };
        const lane = all.filter((event) => partition === undefined || event.partition === partition);
        const expected = lane
          .slice(range.after, range.after + range.limit)
          .filter(({ position }) => position > through);
        expectEqual(
          await store.read(name, [range], ANY_SIZE),
          expected,
          `lane ${partition}, trimmed through ${through}`,
        );
      }
    }
  }),

  streamCase('concurrent sequencers give each event one position', async ({ store, name, subject }) => {
    await store.create(name, 2);
    const produce = async (hash: number): Promise<void> => {
      for (let count = 0; count < 5; count++) {
        const events = [{ id: randomId(subject.env), key: String(hash), hash, body: String(count), headers: '' }];
        await store.append(name, { id: randomId(subject.env), mayRepeat: false, partitions: 2, events });
        await Promise.all([store.sequence?.(name), store.sequence?.(name)]);
      }
    };
    await Promise.all([0, 1].map(produce));
    while (await store.sequence?.(name));
    const events = await store.read(name, [ALL], ANY_SIZE);
    expectEqual(events.map(({ position }) => position).join(), '1,2,3,4,5,6,7,8,9,10', 'the positions');
    const second = events.filter(({ partition }) => partition === 1).map(({ offset, body }) => `${offset}:${body}`);
    expectEqual(second.join(), '1:0,2:1,3:2,4:3,5:4', 'the offsets of one producer');
  }),

  streamCase('due() reports new events and changed records, and nothing else', async (world) => {
    const { client, store, name } = world;
    await put(world, [0]);
    const isDue = async (head: number, versions: number): Promise<boolean | undefined> => {
      const [answer] = (await client.shared.backend.due?.([{ kind: 'stream', name, head, set: 's', versions }])) ?? [];
      return answer && answer.dueInMs === 0;
    };
    if ((await isDue(1, 0)) === undefined) return;
    await store.swap(
      name,
      [0, 1].map((slot) => ({ set: 's', slot, expected: 0, version: 2 ** 44 - slot, value: 'x' })),
      false,
    );
    const sum = 2 ** 45 - 1;
    expectEqual(
      [await isDue(1, sum), await isDue(0, sum), await isDue(1, sum + 1)],
      [false, true, true],
      'the answers',
    );
    const events = [{ id: randomId(world.subject.env), key: 'k', hash: 0, body: '1', headers: '' }];
    await store.append(name, { id: randomId(world.subject.env), mayRepeat: false, partitions: 2, events });
    expectEqual(await isDue(1, sum), true, 'the answer after an append');
  }),
];

const featureCases: readonly EngineCase[] = [
  streamCase('every group receives the events of each key in order, despite failures', async ({ stream, until }) => {
    const done: Record<string, string> = { 'one a': '', 'one b': '', 'two a': '', 'two b': '' };
    const handlerOf =
      (group: string): Parameters<typeof stream.consume>[1] =>
      ({ key, body, attempt }) => {
        if (body[1] === '2' && attempt === 1) throw new Error('try again');
        done[`${group} ${key}`] += body[1]!;
      };
    const one = handlerOf('one');
    for (const _ of [1, 2]) stream.consume('one', one, QUICK);
    stream.consume('two', handlerOf('two'), QUICK);
    await stream.append(entries('a1', 'b1', 'a2', 'b2', 'a3', 'b3'));
    await until('all events', async () => (await stream.groups()).map(({ lag }) => lag).join() === '0,0');
    expectEqual(Object.values(done), ['123', '123', '123', '123'], 'the order of each key');
  }),

  streamCase('an append whose response is lost stores its events once', async ({ stream, client }) => {
    await stream.append(entries('a1'));
    await stream.seek('group', 'latest');
    client.link.set('swallow');
    await stream.append(entries('a2', 'b1'));
    expectEqual(await bodiesOf(stream.read()), ['a1', 'a2', 'b1'], 'the events');
  }),

  streamCase('a group is moved to a position, a time or either end', async ({ stream }) => {
    await stream.append(entries('a1', 'b1', 'c1', 'a2', 'b2'));
    const lags: unknown[] = [];
    for (const to of [4, 'latest', new Date(0), new Date(9e12), 'earliest'] as const) {
      await stream.seek('group', to);
      lags.push((await stream.groups()).map(({ position, lag }) => `${position} ${lag}`).join());
    }
    expectEqual(lags, ['3 2', '5 0', '0 5', '5 0', '0 5'], 'the positions and lags');
    expectEqual([await stream.removeGroup('group'), await stream.groups()], [true, []], 'the removal');
  }),

  streamCase(
    'a transaction that commits late is not skipped, and blocks nobody',
    async ({ stream, client, subject, until }) => {
      if (client.transaction === undefined || hasOneWriter(client)) return;
      const seen: string[] = [];
      stream.consume('group', ({ body }) => void seen.push(body), QUICK);
      await withClients(subject, 1, async (other) => {
        const late = other.shared.stream<string>(stream.name, { partitions: 4 });
        await other.transaction!(async (tx) => {
          await late.append(entries('a late'), { tx });
          await stream.append(entries('a early'));
          await until('the early event', () => seen.length === 1);
        });
        const rolledBack = other.transaction!(async (tx) => {
          await late.append(entries('a never'), { tx });
          throw new Error('roll back');
        });
        await rolledBack.catch(() => {});
      });
      await stream.append(entries('a last'));
      await until('the late event', () => seen.length >= 3);
      expectEqual(seen, ['a early', 'a late', 'a last'], 'the events');
    },
  ),

  streamCase(
    'a transaction outlasts its renewals, and cannot commit after a seek',
    async ({ stream, client, subject, until }) => {
      const { shared } = client;
      if (shared.backend.transactions === undefined) return;
      const copies = shared.stream<string>(`${stream.name} copies`);
      const outcomes: unknown[] = [];
      await stream.append(entries('a1'));
      await withClients(subject, 1, async (other) => {
        stream.consumeBatches(
          'group',
          async (_events, batch) => {
            const work = async (tx: unknown): Promise<void> => {
              await copies.append(entries(`a run ${outcomes.length}`), { tx });
              if (outcomes.length === 0) await other.shared.stream(stream.name).seek('group', 'earliest');
              else await sleep(subject.env, subject.ttlMs / 2);
            };
            outcomes.push(
              await batch.transaction(work).then(
                () => 'committed',
                ({ code }) => code,
              ),
            );
          },
          { ...QUICK, ttlMs: subject.ttlMs },
        );
        await until('both batches', () => outcomes.length === 2);
      });
      expectEqual(outcomes, ['lease-lost', 'committed'], 'the outcomes');
      expectEqual([await bodiesOf(copies.read()), (await stream.groups())[0]?.lag], [['a run 1'], 0], 'the result');
    },
  ),
];

export const streamCases: readonly EngineCase[] = [
  ...storeCases,
  ...featureCases,
  ...streamKeyCases,
  ...streamLifeCycleCases,
];
