/** What data, rooms and channels do that processes share, whether they hold them themselves or a server does. */
import type { ConformanceCase } from '@quorate/env/conformance';
import { decodeCrdt, encodeCrdt, text } from '@quorate/patterns/crdt';
import type { SharedExpiring, Sharing } from '../sharing.ts';
import { type EngineEnv, pause } from '../world.ts';
import { expectEqual, expectThat } from './expect.ts';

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

const PATIENCE_MS = 30_000;
const LOOK_MS = 20;

/** What one process did is seen by another at once, or a moment later. */
async function eventually(
  env: EngineEnv,
  what: string,
  expected: unknown,
  look: () => Promise<unknown>,
): Promise<void> {
  const wanted = JSON.stringify(expected);
  for (let waitedMs = 0; waitedMs < PATIENCE_MS; waitedMs += LOOK_MS) {
    if (JSON.stringify(await look()) === wanted) return;
    await pause(env, LOOK_MS);
  }
  expectEqual(await look(), expected, what);
}

type Work = (env: EngineEnv, here: Sharing, there: Sharing) => Promise<void>;

/** A case of two processes. */
const between =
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
  expectThat(isRefused, `${what} is refused`);
}

/** Whatever is heard, as it comes. */
function heardBy<T>(source: AsyncIterable<T>): readonly T[] {
  const heard: T[] = [];
  const listen = async (): Promise<void> => {
    for await (const item of source) heard.push(item);
  };
  // It ends with its process.
  listen().catch(() => {});
  return heard;
}

/** The test cases that every implementation of shared data, presence and pub/sub must pass. */
export const sharingConformance: readonly SharingCase[] = [
  {
    name: 'a value that one process sets is there for another, until it is replaced or deleted',
    run: between(async (env, here, there) => {
      const [names, seen] = [here.store<'register', unknown>('names'), there.store('names')];
      await names.set('ann', { name: 'Ann', of: [1, null, 'ü🎈'] });
      expectEqual(await names.get('ann'), { name: 'Ann', of: [1, null, 'ü🎈'] }, 'the value where it was set');
      await eventually(env, 'the value elsewhere', { name: 'Ann', of: [1, null, 'ü🎈'] }, () => seen.get('ann'));
      await seen.set('ann', false);
      await eventually(env, 'the new value', [false], () => names.getAll('ann'));
      await names.delete('ann');
      await eventually(env, 'nothing', [null, []], async () => [(await seen.get('ann')) ?? null, await seen.keys()]);
    }),
  },
  {
    name: 'keys are listed sorted, by how they begin, and each store has its own, whatever stands in the names',
    run: between(async (env, here, there) => {
      const names = ['', 'a', 'a:b', '}{', '{a}', 'ü🎈\n', '\0'];
      for (const name of names) for (const key of names) await here.store(`x${name}`).set(key, `${name} ${key}`);
      for (const name of names) {
        const store = there.store(`x${name}`);
        await eventually(env, 'all keys', [...names].sort(), () => store.keys());
        expectEqual(await store.keys('a'), ['a', 'a:b'], 'those that begin so');
        for (const key of names) expectEqual(await store.get(key), `${name} ${key}`, `"${key}" of "${name}"`);
      }
    }),
  },
  {
    name: 'many keys are written, read, gone through and deleted in one call each',
    run: between(async (env, here, there) => {
      const entries = Array.from({ length: 300 }, (_, i): [string, number] => [`key ${1000 + i}`, i]);
      for (const type of ['register', 'expiring'] as const) {
        const [written, seen] = [here.store(type, { type }), there.store(type, { type })];
        await written.setMany([...entries, ['other', -1]]);
        await eventually(env, 'how many keys there are', 301, async () => (await seen.keys()).length);
        expectEqual(await seen.getMany(['other', 'none', 'key 1007']), [-1, undefined, 7], 'some of them');
        const scanned: unknown[] = [];
        for await (const entry of seen.scan('key ')) scanned.push(entry);
        expectEqual(scanned, entries, 'those that begin so');
        await seen.deleteMany(entries.map(([key]) => key));
        await eventually(env, 'what is left', ['other'], () => written.keys());
      }
    }),
  },
  {
    name: 'who brings the token of his session to another process finds at once what he has written',
    run: between(async (_env, here, there) => {
      let token = '';
      for (const [turn, shared] of [here, there, here, there].entries()) {
        const session = shared.session(token);
        const cart = shared.store('carts', { type: 'set' });
        expectEqual(await cart.get('ann', { session }), turn === 0 ? [] : [`item ${turn - 1}`], 'the cart');
        await cart.add('ann', `item ${turn}`, { session });
        await cart.remove('ann', `item ${turn - 1}`, { session });
        ({ token } = session);
      }
    }),
  },
  {
    name: 'what many count at once adds up',
    run: between(async (env, here, there) => {
      const counters = [here, there].map((shared) => shared.store('visits', { type: 'counter' }));
      await Promise.all(counters.flatMap((each) => [each.add('home'), each.add('home', 4), each.add('home', -2)]));
      for (const each of counters) await eventually(env, 'the sum', 6, () => each.get('home'));
      expectEqual(await counters[0]!.get('nowhere'), 0, 'what nobody counted');
      await expectRefused('half a visit', () => counters[0]!.add('home', 0.5));
    }),
  },
  {
    name: 'what several add to a set or a map at once is all there',
    run: between(async (env, here, there) => {
      const carts = [here, there].map((shared) => shared.store('carts', { type: 'set' }));
      const notes = [here, there].map((shared) => shared.store<'map', number>('notes', { type: 'map' }));
      await Promise.all([carts[0]!.add('ann', 'tea'), carts[1]!.add('ann', 'milk')]);
      await Promise.all([notes[0]!.set('ann', 'b', 2), notes[1]!.set('ann', 'a', 1)]);
      for (const each of carts) await eventually(env, 'the set', ['milk', 'tea'], () => each.get('ann'));
      for (const each of notes) await eventually(env, 'the map', { a: 1, b: 2 }, () => each.get('ann'));
      await carts[0]!.remove('ann', 'tea');
      await notes[0]!.remove('ann', 'a');
      await eventually(env, 'what is left', [false, true], () =>
        Promise.all(['tea', 'milk'].map((item) => carts[1]!.has('ann', item))),
      );
      await eventually(env, 'what is left', { b: 2 }, () => notes[1]!.get('ann'));
      await carts[0]!.remove('ann', 'milk');
      await notes[0]!.remove('ann', 'b');
      for (const each of [carts, notes]) await eventually(env, 'no key', [], () => each[1]!.keys());
    }),
  },
  {
    name: 'a text that several edit at once has what each wrote, also with others who were offline',
    run: between(async (env, here, there) => {
      const notes = [here, there].map((shared) => shared.store('texts', { type: 'text' }));
      await notes[0]!.insert('list', 0, 'milk');
      await eventually(env, 'the text', 'milk', () => notes[1]!.get('list'));
      await Promise.all([notes[0]!.insert('list', 0, 'buy '), notes[1]!.insert('list', 99, ', tea')]);
      for (const each of notes) await eventually(env, 'the text', 'buy milk, tea', () => each.get('list'));
      // Somebody takes it along, and changes it meanwhile.
      const away = decodeCrdt(text, await notes[0]!.save('list'));
      const added = text.merge(text.delete(away, 0, 4), text.insert(away, 13, '!', 'phone'));
      await notes[1]!.remove('list', 8, 5);
      await notes[1]!.merge('list', encodeCrdt(text, added));
      await notes[1]!.merge('list', encodeCrdt(text, added));
      for (const each of notes) await eventually(env, 'the text', 'milk!', () => each.get('list'));
      await notes[0]!.set('list', 'no milk!');
      await eventually(env, 'the text', 'no milk!', () => notes[1]!.get('list'));
      await notes[0]!.merge('draft', await notes[0]!.save('list'));
      await notes[0]!.insert('draft', 8, '?');
      await notes[0]!.insert('list', 0, 'oh ');
      await notes[0]!.merge('list', await notes[0]!.save('draft'));
      await notes[0]!.delete('draft');
      await eventually(env, 'the text with its draft', 'oh no milk!?', () => notes[1]!.get('list'));
      await expectRefused('half a character', () => notes[0]!.insert('list', 0, '\ud83d'));
      await expectRefused('an index before the text', () => notes[0]!.insert('list', -1, 'a'));
      await expectRefused('other bytes', () => notes[0]!.merge('list', Uint8Array.of(1, 2, 3)));
      await notes[1]!.delete('list');
      for (const each of notes) {
        await eventually(env, 'the text', '', () => each.get('list'));
        await eventually(env, 'no key', [], () => each.keys());
      }
      for (const key of ['list', 'never'])
        expectEqual((await notes[1]!.delete(key)) ?? false, false, 'whether there was a text');
    }),
  },
  {
    name: 'a value ends when its time is over, which can be put off',
    run: between(async (env, here, there) => {
      const open = (shared: Sharing): SharedExpiring => shared.store('sessions', { type: 'expiring' });
      const [sessions, seen] = [open(here), open(there)];
      await sessions.set('short', 1, { ttlMs: 500 });
      await sessions.set('long', 2, { ttlMs: 500 });
      await sessions.set('ever', 3);
      expectEqual(await sessions.touch('long', { ttlMs: 60_000 }), true, 'whether it was there');
      await eventually(env, 'who is left', ['ever', 'long'], () => seen.keys());
      expectEqual([(await seen.get('short')) ?? null, await seen.get('long')], [null, 2], 'the values');
      expectEqual(await seen.touch('short', { ttlMs: 1000 }), false, 'whether what has ended was there');
      expectEqual([await seen.delete('long'), await seen.delete('long')], [true, false], 'whether it was there');
      await expectRefused('a time that is none', () => sessions.set('short', 1, { ttlMs: 0 }));
    }),
  },
  {
    name: 'what JSON cannot hold is refused, and so is a type of store that there is not',
    run: between(async (_env, here) => {
      const names = here.store<'register', unknown>('names');
      for (const value of [undefined, Number.NaN, new Date(0), () => {}, 1n])
        await expectRefused(String(value), () => names.set('ann', value));
      await expectRefused('a message', () => here.channel<unknown>('prices').publish(undefined));
      await expectRefused('a type', () => here.store('names', { type: 'list' as 'set' }));
    }),
  },
  {
    name: 'whoever follows a store hears which keys change',
    run: between(async (env, here, there) => {
      const [names, seen] = [here.store<'register', number>('names'), there.store('names')];
      const heard = heardBy(seen.changes());
      let count = 0;
      await eventually(env, 'that it is heard', true, async () => {
        await names.set('ann', count++);
        return heard.length > 0;
      });
      await names.set('ben', 1);
      // In a cluster, servers tell of their keys in no common order.
      await eventually(env, 'that the other is heard', true, async () => heard.some(({ key }) => key === 'ben'));
      const others = heard.filter(({ key }) => key !== 'ann');
      expectEqual(others, [{ key: 'ben' }], 'what else is heard');
    }),
  },
  {
    name: 'what is published is heard once by all who listen, in order',
    run: between(async (env, here, there) => {
      const all = [here, there].map((shared) => heardBy(shared.channel<number>('prices')));
      let count = 0;
      await eventually(env, 'that all listen', true, async () => {
        await here.channel('prices').publish(count++);
        return all.every((heard) => heard.length > 0);
      });
      for (let i = 0; i < 100; i++) await here.channel('prices').publish(count++);
      for (const heard of all) {
        await eventually(env, 'the last message', count - 1, async () => heard.at(-1));
        const first = heard[0]!;
        expectEqual(
          heard,
          Array.from({ length: count - first }, (_, i) => first + i),
          'the messages',
        );
      }
    }),
  },
  {
    name: 'numbers as keys and ids mean their digits',
    run: between(async (_env, here) => {
      const seven = 7 as unknown as string;
      const [visits, room] = [here.store('visits', { type: 'counter' }), here.presence('room')];
      for (const key of [seven, seven, '7']) await visits.add(key);
      expectEqual([await visits.get(seven), await visits.keys()], [3, ['7']], 'the count, and its key');
      await room.join(seven);
      expectEqual((await room.list())[0]?.id, '7', 'who is there');
      await room.leave('7');
      expectEqual(await room.list(), [], 'who is left');
      const [carts, counts] = [here.store('carts', { type: 'set' }), here.store('counts', { type: 'map' })];
      await Promise.all([carts.add('ann', seven), counts.set('ann', seven, 1)]);
      expectEqual(await carts.has('ann', seven), true, 'whether it is in the set');
      await Promise.all([carts.remove('ann', seven), counts.remove('ann', seven)]);
      expectEqual([await carts.get('ann'), await counts.get('ann')], [[], {}], 'what is left in set and map');
    }),
  },
  {
    name: 'whoever follows a room hears that it is empty, and of other data; nothing of a join that was refused',
    run: between(async (env, here, there) => {
      const room = here.presence<unknown>('room');
      const heard = heardBy(there.presence('room'));
      await eventually(env, 'the beginning', [{ joined: [], left: [], changed: [] }], async () => heard);
      await expectRefused('a date', () => room.join('ben', new Date(0)));
      await room.join('ann', 'here');
      await eventually(env, 'who came', [{ id: 'ann', data: 'here' }], async () => heard[1]?.joined);
      await room.join('ann', 'away');
      await eventually(env, 'the other data', [{ id: 'ann', data: 'away' }], async () => heard[2]?.changed);
    }),
  },
  {
    name: 'calls about one key count in the order in which they were made, also when nobody waits between them',
    run: between(async (_env, here) => {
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
      expectEqual(note, 'tea', 'the text');
      const found = [await names.getAll('ann'), await tickets.keys(), await cart.get('ann')];
      expectEqual(found, [[{ count: 3 }], ['b'], ['jam']], 'what is there');
    }),
  },
  {
    name: 'who is present is seen by all, until it leaves or its process ends',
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
        await eventually(subject.env, 'ann', [{ id: 'ann', data: 'Ann' }], () => c!.list());
        // Those who come between two looks are one change, in no order.
        await eventually(subject.env, 'who came first', ['+ann'], async () => seen);
        await b!.join('ben');
        await eventually(subject.env, 'both', ['ann', 'ben'], async () => (await c!.list()).map(({ id }) => id));
        await eventually(subject.env, 'who came', ['+ann', '+ben'], async () => seen);
        await b!.join('ann', 'Anna');
        await eventually(subject.env, 'what was said last', 'Anna', async () => (await c!.list())[0]?.data);
        await b!.leave('ann');
        await eventually(subject.env, 'what the other said', 'Ann', async () => (await c!.list())[0]?.data);
        await b!.leave('ben');
        await eventually(subject.env, 'who left', ['+ann', '+ben', '-ben'], async () => seen);
        await clients[0]!.close();
        await eventually(subject.env, 'who left with its process', ['+ann', '+ben', '-ben', '-ann'], async () => seen);
        expectEqual(await c!.list(), [], 'who is left');
      } finally {
        await Promise.all(clients.map((client) => client.close()));
      }
    },
  },
];
