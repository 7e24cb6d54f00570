/** Cases for event streams: first the port, then the feature on top of it. */
import type { StreamEvent } from '../features/stream/events.ts';
import type { Stream } from '../features/stream/stream.ts';
import type { NewStreamEvent, StreamStore } from '../ports/stream-store.ts';
import { sleep } from '../runtime/async/time.ts';
import { randomId } from '../runtime/random-id.ts';
import { expectCode, expectEqual, expectThat } from './expect.ts';
import { type EngineCase, type EngineClient, type EngineSubject, hasOneWriter, withClients } from './subject.ts';

interface StreamWorld {
  readonly subject: EngineSubject;
  readonly client: EngineClient;
  readonly store: StreamStore<unknown>;
  /** A stream of four partitions that no other case uses. */
  readonly stream: Stream<string, unknown>;
  readonly name: string;
  until(what: string, condition: () => boolean | Promise<boolean>): Promise<void>;
}

/** On a backend without streams, the case only checks that `stream()` fails with `unsupported`. */
const streamCase = (title: string, run: (world: StreamWorld) => Promise<void>): EngineCase => ({
  name: `stream: ${title}`,
  run: (subject) =>
    withClients(subject, 1, async (client) => {
      const { shared, link } = client;
      const { env, ttlMs } = subject;
      const store = shared.backend.streams;
      if (store === undefined) return expectCode(async () => shared.stream('x'), 'unsupported', 'stream()');
      const until: StreamWorld['until'] = async (what, condition) => {
        const deadline = env.clock.monotonic() + 20 * ttlMs;
        while (!(await condition())) {
          expectThat(env.clock.monotonic() < deadline, `timed out waiting for ${what}`);
          await sleep(env, 20);
        }
      };
      const name = `stream ${randomId(env)}`;
      try {
        await run({ subject, client, store, name, until, stream: shared.stream(name, { partitions: 4 }) });
      } finally {
        link.set('pass');
        await shared.close({ timeoutMs: 0 });
      }
    }),
});

const QUICK = { pollMs: 50, retryDelayMs: () => 1 };
const ALL = { after: 0, limit: 1000, sizeMax: 2 ** 20 };

/** The first character of each body is its key. */
const entries = (...bodies: string[]) => bodies.map((body) => ({ key: body[0]!, body }));

async function bodiesOf(events: AsyncIterable<StreamEvent<string>>): Promise<string[]> {
  const bodies: string[] = [];
  for await (const { body } of events) bodies.push(body);
  return bodies;
}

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
  const append = { id: randomId(subject.env), partitions: 2, events };
  await store.create(name, 2);
  await store.append(name, append);
  while (await store.sequence?.(name));
  return append;
}

const storeCases: readonly EngineCase[] = [
  streamCase('events are numbered without gaps, and a repeated append is ignored', async (world) => {
    const { store, name } = world;
    expectEqual(await store.load(name, []), undefined, 'a stream that does not exist');
    await store.append(name, await put(world, [1, 2, 3]));
    await store.create(name, 9);
    await put(world, [2 ** 31 - 1]);
    const places = (await store.read(name, ALL)).map(({ position, partition, offset }) => [
      position,
      partition,
      offset,
    ]);
    expectEqual(places.join(' '), '1,1,1 2,0,1 3,1,2 4,1,3', 'the places');
    const { head, offsets, hasUnsequenced } = (await store.load(name, []))!;
    expectEqual([head, offsets, hasUnsequenced], [4, [1, 3], false], 'the counters');
    const [second, ...others] = await store.read(name, { partition: 1, after: 1, limit: 1, sizeMax: 0 });
    expectEqual([second?.position, second?.body, others], [3, '', []], 'a range of one partition without bodies');
    expectThat((await store.names()).includes(name), 'the stream is not listed');
  }),

  streamCase('keys, headers and bodies are returned unchanged', async (world) => {
    const fields = { key: " ü '😀\n\\ ", headers: '{"a":"\\u0000"}', body: '{"b": "\\u0000\\ud800😀",  "a":1e400}' };
    for (const hashes of [[0], [0, 0]]) await put(world, hashes, fields);
    const found = (await world.store.read(world.name, ALL)).map(({ key, headers, body }) => ({ key, headers, body }));
    expectEqual(found, [fields, fields, fields], 'the events');
  }),

  streamCase('a read is bounded in bytes, and returns a body of the largest size', async (world) => {
    const body = JSON.stringify('x'.repeat(2 ** 20 - 2));
    for (const fields of [{}, {}, { body }, { body }]) await put(world, [0], fields);
    const sizes = async (after: number, partition?: number): Promise<number[]> =>
      (await world.store.read(world.name, { partition, after, limit: 9, sizeMax: 1000 })).map(
        (each) => each.body.length,
      );
    expectEqual([await sizes(0), await sizes(2), await sizes(2, 0)], [[1, 1], [2 ** 20], [2 ** 20]], 'the sizes');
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
    const records = (await store.load(name, ['a/ü']))!.records.map(({ set, slot, version, value }) => [
      set,
      slot,
      version,
      value,
    ]);
    expectEqual(records, [['a/ü', 0, big - 1, ' "\\ ']], 'the records');
    expectEqual((await store.load(name, ['a']))!.records, [], 'the records of another set');
    const rivals = await Promise.all([1, 2, 3].map((version) => swap(write(0, big - 1, version, 'w'))));
    expectEqual(rivals.filter(([isApplied]) => isApplied).length, 1, 'the winners among concurrent writes');
  }),

  streamCase('trimming deletes the oldest events, and the numbers continue', async (world) => {
    const { store, name } = world;
    await put(world, [0, 1, 0]);
    for (const _ of [1, 2]) await store.trim(name, 2);
    await put(world, [1]);
    const positions = async (partition?: number) =>
      (await store.read(name, { ...ALL, partition })).map(({ position }) => position);
    expectEqual([await positions(), await positions(0), await positions(1)], [[3, 4], [3], [4]], 'the positions');
  }),

  streamCase('concurrent sequencers give each event one position', async ({ store, name, subject }) => {
    await store.create(name, 2);
    const produce = async (hash: number): Promise<void> => {
      for (let count = 0; count < 5; count++) {
        const events = [{ id: randomId(subject.env), key: String(hash), hash, body: String(count), headers: '' }];
        await store.append(name, { id: undefined, partitions: 2, events });
        await Promise.all([store.sequence?.(name), store.sequence?.(name)]);
      }
    };
    await Promise.all([0, 1].map(produce));
    while (await store.sequence?.(name));
    const events = await store.read(name, ALL);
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
    await store.append(name, { id: undefined, partitions: 2, events });
    expectEqual(await isDue(1, sum), true, 'the answer after an append');
  }),
];

const featureCases: readonly EngineCase[] = [
  streamCase('every group receives the events of each key in order, despite failures', async ({ stream, until }) => {
    const done: Record<string, string> = { 'one a': '', 'one b': '', 'two a': '', 'two b': '' };
    for (const group of ['one', 'one', 'two'])
      stream.consume(
        group,
        ({ key, body, attempt }) => {
          if (body[1] === '2' && attempt === 1) throw new Error('try again');
          done[`${group} ${key}`] += body[1]!;
        },
        QUICK,
      );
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

export const streamCases: readonly EngineCase[] = [...storeCases, ...featureCases];
