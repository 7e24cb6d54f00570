/**
 * Cases for shared data, presence and pub/sub. They apply both to embedded nodes and to server-backed implementations.
 */
import type { ConformanceCase } from '@quorate/env/conformance';
import { decodeCrdt, encodeCrdt, text } from '@quorate/patterns/crdt';
import type { SharedExpiring, Sharing } from '../../ports/sharing.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { expectEqual, expectThat } from '../expect.ts';

/** One application process in the shared data conformance suite. */
export interface SharingClient {
  /** The implementation under test. */
  readonly shared: Sharing;
  /** Shuts the process down gracefully. */
  close(): Promise<void>;
}

/** The system under test of {@link sharingConformance}. */
export interface SharingSubject {
  /** The clock and timers that the cases wait with. */
  readonly env: EngineEnv;
  /** Starts another process that shares data with those opened before. */
  open(): Promise<SharingClient>;
}

/** One case of {@link sharingConformance}. */
export type SharingCase = ConformanceCase<SharingSubject>;

const TIMEOUT_MS = 30_000;
const POLL_MS = 20;

/** Polls until `read` returns the expected value, because a write may take a moment to reach another process. */
async function eventually(
  env: EngineEnv,
  what: string,
  expected: unknown,
  read: () => Promise<unknown>,
): Promise<void> {
  const wanted = JSON.stringify(expected);
  for (let waitedMs = 0; waitedMs < TIMEOUT_MS; waitedMs += POLL_MS) {
    if (JSON.stringify(await read()) === wanted) return;
    await sleep(env, POLL_MS);
  }
  expectEqual(await read(), expected, what);
}

type Work = (env: EngineEnv, here: Sharing, there: Sharing) => Promise<void>;

/** Defines a case that runs with two processes. */
const withTwoProcesses =
  (work: Work) =>
  async (subject: SharingSubject): Promise<void> => {
    const clients: SharingClient[] = [];
    try {
      for (let i = 0; i < 2; i++) clients.push(await subject.open());
      await work(subject.env, clients[0]!.shared, clients[1]!.shared);
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  };

async function expectRefused(what: string, call: () => unknown): Promise<void> {
  let isRefused = false;
  try {
    await call();
  } catch {
    isRefused = true;
  }
  expectThat(isRefused, `${what} must be rejected`);
}

/** Returns an array that collects the items of `source` as they arrive. */
function collect<T>(source: AsyncIterable<T>): readonly T[] {
  const received: T[] = [];
  const listen = async (): Promise<void> => {
    for await (const item of source) received.push(item);
  };
  // The iteration ends, possibly with an error, when the client closes.
  listen().catch(() => {});
  return received;
}

/**
 * The test cases that every implementation of shared data, presence and pub/sub must pass.
 *
 * @example
 * for (const each of sharingConformance) test(each.name, () => each.run(createSubject()));
 */
export const sharingConformance: readonly SharingCase[] = [
  {
    name: 'a value set by one process is visible to another until it is replaced or deleted',
    run: withTwoProcesses(async (env, here, there) => {
      const [names, seen] = [here.store<'register', unknown>('names'), there.store('names')];
      await names.set('ann', { name: 'Ann', of: [1, null, 'ü🎈'] });
      expectEqual(await names.get('ann'), { name: 'Ann', of: [1, null, 'ü🎈'] }, 'value in the writing process');
      await eventually(env, 'value in the other process', { name: 'Ann', of: [1, null, 'ü🎈'] }, () => seen.get('ann'));
      await seen.set('ann', false);
      await eventually(env, 'replaced value', [false], () => names.getAll('ann'));
      await names.delete('ann');
      await eventually(env, 'value and keys after delete()', [null, []], async () => [
        (await seen.get('ann')) ?? null,
        await seen.keys(),
      ]);
    }),
  },
  {
    name: 'keys are listed in order, by prefix and per store, whatever characters the names contain',
    run: withTwoProcesses(async (env, here, there) => {
      const names = ['', 'a', 'a:b', '}{', '{a}', 'ü🎈\n', '\0'];
      for (const name of names) for (const key of names) await here.store(`x${name}`).set(key, `${name} ${key}`);
      for (const name of names) {
        const store = there.store(`x${name}`);
        await eventually(env, 'all keys', [...names].sort(), () => store.keys());
        expectEqual(await store.keys('a'), ['a', 'a:b'], 'keys with the prefix');
        for (const key of names) expectEqual(await store.get(key), `${name} ${key}`, `"${key}" of "${name}"`);
      }
    }),
  },
  {
    name: 'setMany(), getMany(), scan() and deleteMany() handle hundreds of keys',
    run: withTwoProcesses(async (env, here, there) => {
      const entries = Array.from({ length: 300 }, (_, i): [string, number] => [`key ${1000 + i}`, i]);
      for (const type of ['register', 'expiring'] as const) {
        const [written, seen] = [here.store(type, { type }), there.store(type, { type })];
        await written.setMany([...entries, ['other', -1]]);
        await eventually(env, 'number of keys', 301, async () => (await seen.keys()).length);
        expectEqual(await seen.getMany(['other', 'none', 'key 1007']), [-1, undefined, 7], 'result of getMany()');
        const scanned: unknown[] = [];
        for await (const entry of seen.scan('key ')) scanned.push(entry);
        expectEqual(scanned, entries, 'result of scan()');
        await seen.deleteMany(entries.map(([key]) => key));
        await eventually(env, 'keys after deleteMany()', ['other'], () => written.keys());
      }
    }),
  },
  {
    name: 'a session token gives read-your-writes consistency across processes',
    run: withTwoProcesses(async (_env, here, there) => {
      let token = '';
      for (const [round, shared] of [here, there, here, there].entries()) {
        const session = shared.session(token);
        const cart = shared.store('carts', { type: 'set' });
        expectEqual(await cart.get('ann', { session }), round === 0 ? [] : [`item ${round - 1}`], 'items in the cart');
        await cart.add('ann', `item ${round}`, { session });
        await cart.remove('ann', `item ${round - 1}`, { session });
        ({ token } = session);
      }
    }),
  },
  {
    name: 'concurrent counter updates add up',
    run: withTwoProcesses(async (env, here, there) => {
      const counters = [here, there].map((shared) => shared.store('visits', { type: 'counter' }));
      await Promise.all(counters.flatMap((each) => [each.add('home'), each.add('home', 4), each.add('home', -2)]));
      for (const each of counters) await eventually(env, 'counter value', 6, () => each.get('home'));
      expectEqual(await counters[0]!.get('nowhere'), 0, 'value of an unused counter');
      await expectRefused('a fractional increment', () => counters[0]!.add('home', 0.5));
    }),
  },
  {
    name: 'concurrent additions to a set or map are all kept',
    run: withTwoProcesses(async (env, here, there) => {
      const carts = [here, there].map((shared) => shared.store('carts', { type: 'set' }));
      const notes = [here, there].map((shared) => shared.store<'map', number>('notes', { type: 'map' }));
      await Promise.all([carts[0]!.add('ann', 'tea'), carts[1]!.add('ann', 'milk')]);
      await Promise.all([notes[0]!.set('ann', 'b', 2), notes[1]!.set('ann', 'a', 1)]);
      for (const each of carts) await eventually(env, 'set items', ['milk', 'tea'], () => each.get('ann'));
      for (const each of notes) await eventually(env, 'map entries', { a: 1, b: 2 }, () => each.get('ann'));
      await carts[0]!.remove('ann', 'tea');
      await notes[0]!.remove('ann', 'a');
      await eventually(env, 'set membership after the removal', [false, true], () =>
        Promise.all(['tea', 'milk'].map((item) => carts[1]!.has('ann', item))),
      );
      await eventually(env, 'map entries after the removal', { b: 2 }, () => notes[1]!.get('ann'));
      await carts[0]!.remove('ann', 'milk');
      await notes[0]!.remove('ann', 'b');
      for (const each of [carts, notes])
        await eventually(env, 'keys after removing every item', [], () => each[1]!.keys());
    }),
  },
  {
    name: 'concurrent and offline edits of a text are all merged',
    run: withTwoProcesses(async (env, here, there) => {
      const notes = [here, there].map((shared) => shared.store('texts', { type: 'text' }));
      await notes[0]!.insert('list', 0, 'milk');
      await eventually(env, 'initial text', 'milk', () => notes[1]!.get('list'));
      await Promise.all([notes[0]!.insert('list', 0, 'buy '), notes[1]!.insert('list', 99, ', tea')]);
      for (const each of notes)
        await eventually(env, 'text after concurrent edits', 'buy milk, tea', () => each.get('list'));
      // An offline client edits its own copy of the text.
      const away = decodeCrdt(text, await notes[0]!.save('list'));
      const added = text.merge(text.delete(away, 0, 4), text.insert(away, 13, '!', 'phone'));
      await notes[1]!.remove('list', 8, 5);
      await notes[1]!.merge('list', encodeCrdt(text, added));
      await notes[1]!.merge('list', encodeCrdt(text, added));
      for (const each of notes)
        await eventually(env, 'text after merging the offline edits', 'milk!', () => each.get('list'));
      await notes[0]!.set('list', 'no milk!');
      await eventually(env, 'text after set()', 'no milk!', () => notes[1]!.get('list'));
      await notes[0]!.merge('draft', await notes[0]!.save('list'));
      await notes[0]!.insert('draft', 8, '?');
      await notes[0]!.insert('list', 0, 'oh ');
      await notes[0]!.merge('list', await notes[0]!.save('draft'));
      await notes[0]!.delete('draft');
      await eventually(env, 'text after merging the draft', 'oh no milk!?', () => notes[1]!.get('list'));
      await expectRefused('an unpaired surrogate', () => notes[0]!.insert('list', 0, '\ud83d'));
      await expectRefused('a negative index', () => notes[0]!.insert('list', -1, 'a'));
      await expectRefused('a merge of invalid bytes', () => notes[0]!.merge('list', Uint8Array.of(1, 2, 3)));
      await notes[1]!.delete('list');
      for (const each of notes) {
        await eventually(env, 'text after delete()', '', () => each.get('list'));
        await eventually(env, 'keys after delete()', [], () => each.keys());
      }
      for (const key of ['list', 'never'])
        expectEqual((await notes[1]!.delete(key)) ?? false, false, 'result of deleting a missing text');
    }),
  },
  {
    name: 'a value expires after its TTL, and touch() extends it',
    run: withTwoProcesses(async (env, here, there) => {
      const open = (shared: Sharing): SharedExpiring => shared.store('sessions', { type: 'expiring' });
      const [sessions, seen] = [open(here), open(there)];
      await sessions.set('short', 1, { ttlMs: 500 });
      await sessions.set('long', 2, { ttlMs: 500 });
      await sessions.set('ever', 3);
      expectEqual(await sessions.touch('long', { ttlMs: 60_000 }), true, 'result of touch()');
      await eventually(env, 'keys after expiry', ['ever', 'long'], () => seen.keys());
      expectEqual([(await seen.get('short')) ?? null, await seen.get('long')], [null, 2], 'values after expiry');
      expectEqual(await seen.touch('short', { ttlMs: 1000 }), false, 'result of touching an expired key');
      expectEqual(
        [await seen.delete('long'), await seen.delete('long')],
        [true, false],
        'results of deleting a key twice',
      );
      await expectRefused('a TTL of 0', () => sessions.set('short', 1, { ttlMs: 0 }));
    }),
  },
  {
    name: 'values that are not JSON and unknown store types are rejected',
    run: withTwoProcesses(async (_env, here) => {
      const names = here.store<'register', unknown>('names');
      for (const value of [undefined, Number.NaN, new Date(0), () => {}, 1n])
        await expectRefused(String(value), () => names.set('ann', value));
      await expectRefused('an undefined message', () => here.channel<unknown>('prices').publish(undefined));
      await expectRefused('an unknown store type', () => here.store('names', { type: 'list' as 'set' }));
    }),
  },
  {
    name: 'changes() reports the keys that change',
    run: withTwoProcesses(async (env, here, there) => {
      const [names, seen] = [here.store<'register', number>('names'), there.store('names')];
      const received = collect(seen.changes());
      let count = 0;
      await eventually(env, 'whether the subscription is active', true, async () => {
        await names.set('ann', count++);
        return received.length > 0;
      });
      await names.set('ben', 1);
      // In a cluster, changes to keys on different servers can arrive in any order.
      await eventually(env, 'whether the change to the second key was reported', true, async () =>
        received.some(({ key }) => key === 'ben'),
      );
      const others = received.filter(({ key }) => key !== 'ann');
      expectEqual(others, [{ key: 'ben' }], 'changes to other keys');
    }),
  },
  {
    name: 'every subscriber receives each published message once, in order',
    run: withTwoProcesses(async (env, here, there) => {
      const all = [here, there].map((shared) => collect(shared.channel<number>('prices')));
      let count = 0;
      await eventually(env, 'whether all subscriptions are active', true, async () => {
        await here.channel('prices').publish(count++);
        return all.every((received) => received.length > 0);
      });
      for (let i = 0; i < 100; i++) await here.channel('prices').publish(count++);
      for (const received of all) {
        await eventually(env, 'last message', count - 1, async () => received.at(-1));
        const first = received[0]!;
        expectEqual(
          received,
          Array.from({ length: count - first }, (_, i) => first + i),
          'received messages',
        );
      }
    }),
  },
  {
    name: 'numeric keys and ids are treated as strings',
    run: withTwoProcesses(async (_env, here) => {
      const seven = 7 as unknown as string;
      const [visits, room] = [here.store('visits', { type: 'counter' }), here.presence('room')];
      for (const key of [seven, seven, '7']) await visits.add(key);
      expectEqual([await visits.get(seven), await visits.keys()], [3, ['7']], 'counter value and keys');
      await room.join(seven);
      expectEqual((await room.list())[0]?.id, '7', 'member id');
      await room.leave('7');
      expectEqual(await room.list(), [], 'members after leave()');
      const [carts, counts] = [here.store('carts', { type: 'set' }), here.store('counts', { type: 'map' })];
      await Promise.all([carts.add('ann', seven), counts.set('ann', seven, 1)]);
      expectEqual(await carts.has('ann', seven), true, 'set membership');
      await Promise.all([carts.remove('ann', seven), counts.remove('ann', seven)]);
      expectEqual([await carts.get('ann'), await counts.get('ann')], [[], {}], 'set and map after the removals');
    }),
  },
  {
    name: 'presence reports an empty room and changed data, but not a rejected join',
    run: withTwoProcesses(async (env, here, there) => {
      const room = here.presence<unknown>('room');
      const received = collect(there.presence('room'));
      await eventually(env, 'initial event', [{ joined: [], left: [], changed: [] }], async () => received);
      await expectRefused('a Date as member data', () => room.join('ben', new Date(0)));
      await room.join('ann', 'here');
      await eventually(env, 'joined members', [{ id: 'ann', data: 'here' }], async () => received[1]?.joined);
      await room.join('ann', 'away');
      await eventually(env, 'changed members', [{ id: 'ann', data: 'away' }], async () => received[2]?.changed);
    }),
  },
  {
    name: 'calls on one key apply in call order, even if they are not awaited',
    run: withTwoProcesses(async (_env, here) => {
      const [names, tickets] = [here.store('names'), here.store('tickets', { type: 'expiring' })];
      const cart = here.store('carts', { type: 'set' });
      const notes = () => here.store('notes', { type: 'text' });
      const value = { count: 3 };
      const calls = [
        ...[notes().set('a', 'old'), notes().delete('a'), notes().insert('a', 0, 'te'), notes().insert('a', 2, 'a')],
        ...[names.set('ann', 1), names.delete('ann'), names.set('ann', 2), names.set('ann', value)],
        ...[tickets.set('a', 1), tickets.delete('a'), tickets.delete('b'), tickets.set('b', 2)],
        ...[cart.add('ann', 'tea'), cart.delete('ann'), cart.add('ann', 'milk'), cart.add('ann', 'jam')],
        cart.remove('ann', 'milk'),
      ];
      value.count = 4;
      const [note] = await Promise.all([notes().get('a'), ...calls]);
      expectEqual(note, 'tea', 'final text');
      const found = [await names.getAll('ann'), await tickets.keys(), await cart.get('ann')];
      expectEqual(found, [[{ count: 3 }], ['b'], ['jam']], 'final register value, expiring keys and set items');
    }),
  },
  {
    name: 'a member is visible to all processes until it leaves or its process closes',
    async run(subject) {
      const clients = await Promise.all([subject.open(), subject.open(), subject.open()]);
      const [a, b, c] = clients.map(({ shared }) => shared.presence<string>('room'));
      try {
        const seen: string[] = [];
        const follow = async (): Promise<void> => {
          for await (const { joined, left } of c!)
            seen.push(...joined.map(({ id }) => `+${id}`), ...left.map(({ id }) => `-${id}`));
        };
        follow().catch(() => {});
        await a!.join('ann', 'Ann');
        await eventually(subject.env, 'members after the first join', [{ id: 'ann', data: 'Ann' }], () => c!.list());
        // Members that join between two polls are reported in one event, in any order, so wait for the first.
        await eventually(subject.env, 'events after the first join', ['+ann'], async () => seen);
        await b!.join('ben');
        await eventually(subject.env, 'members after the second join', ['ann', 'ben'], async () =>
          (await c!.list()).map(({ id }) => id),
        );
        await eventually(subject.env, 'events after the second join', ['+ann', '+ben'], async () => seen);
        await b!.join('ann', 'Anna');
        await eventually(subject.env, 'data of the latest join', 'Anna', async () => (await c!.list())[0]?.data);
        await b!.leave('ann');
        await eventually(subject.env, 'data of the remaining join', 'Ann', async () => (await c!.list())[0]?.data);
        await b!.leave('ben');
        await eventually(subject.env, 'events after leave()', ['+ann', '+ben', '-ben'], async () => seen);
        await clients[0]!.close();
        await eventually(
          subject.env,
          'events after closing a process',
          ['+ann', '+ben', '-ben', '-ann'],
          async () => seen,
        );
        expectEqual(await c!.list(), [], 'remaining members');
      } finally {
        await Promise.all(clients.map((client) => client.close()));
      }
    },
  },
];
