/** Cases that call an `ActorStore` directly. A backend without one passes them. */
import type { ActorCommit, ActorStore, ActorWrite } from '../../ports/actor-store.ts';
import { retry } from '../../runtime/async/retry.ts';
import { randomId } from '../../runtime/random-id.ts';
import { expectEqual } from '../expect.ts';
import { type EngineCase, type EngineClient, type EngineSubject, withClients } from '../subject.ts';

/** Generations follow the clock, so they do not fit into 32 bits. */
const FIRST = 1_800_000_000_000;

const write = (key: string, value?: string, dueAt?: number, previousDueAt?: number): ActorWrite => ({
  key,
  value,
  dueAt,
  previousDueAt,
});

/** One group of a store. Generations are given relative to `FIRST`. */
class Group {
  readonly store: ActorStore;
  readonly name: string;

  constructor(store: ActorStore, name: string) {
    this.store = store;
    this.name = name;
  }

  claim(generation: number, ...shards: number[]): Promise<readonly boolean[]> {
    const fences = shards.map((shard) => ({ shard, generation: FIRST + generation }));
    return this.store.claim(this.name, fences);
  }

  async commit(generation: number, sequence: number, ...writes: ActorWrite[]): Promise<boolean> {
    const commit = { shard: 0, generation: FIRST + generation, sequence, writes };
    return (await this.store.commit(this.name, [commit]))[0]!;
  }

  load(...keys: string[]): Promise<readonly (string | undefined)[]> {
    const rows = keys.map((key) => ({ shard: 0, key }));
    return this.store.load(this.name, rows);
  }

  async due(until: number, limit: number, shards: readonly number[] = [0]): Promise<string[]> {
    const rows = await this.store.due(this.name, shards, FIRST + until, limit);
    return rows.map(({ shard, key, dueAt }) => `${shard} ${key} ${dueAt - FIRST}`).sort();
  }
}

const storeCase = (
  name: string,
  run: (group: Group, client: EngineClient, subject: EngineSubject) => Promise<void>,
): EngineCase => ({
  name: `actors: ${name}`,
  run: (subject) =>
    withClients(subject, 1, async (client) => {
      const store = client.shared.backend.actors;
      if (store !== undefined) await run(new Group(store, randomId(subject.env)), client, subject);
    }),
});

export const actorStoreCases: readonly EngineCase[] = [
  storeCase('only the latest generation can write', async (group) => {
    expectEqual(await group.commit(1, 1, write('a', '0')), false, 'a commit before any claim');
    expectEqual(await group.claim(1, 0, 1), [true, true], 'the first claim');
    expectEqual(await group.commit(1, 1, write('a', '1')), true, 'a commit of the owner');
    expectEqual(await group.claim(2, 0), [true], 'a takeover');
    expectEqual(await group.commit(1, 2, write('a', '2')), false, 'a commit of the former owner');
    expectEqual(await group.commit(1, 1, write('a')), false, 'one with the sequence number of the new owner');
    expectEqual(await group.claim(1, 0, 1), [false, true], 'a late claim of the former owner');
    expectEqual(await group.load('a'), ['1'], 'the row');
    expectEqual(await group.commit(2, 1, write('a', '3')), true, 'a commit of the new owner');
  }),

  storeCase('a commit can be repeated, but not applied late or out of order', async (group) => {
    await group.claim(1, 0);
    expectEqual(await group.commit(1, 2, write('a', '2')), false, 'a commit after a gap');
    await group.commit(1, 1, write('a', '1'));
    expectEqual(await group.commit(1, 1, write('a', '1')), true, 'a repeated commit');
    await group.claim(1, 0);
    expectEqual(await group.commit(1, 2, write('a')), true, 'the next commit, after a repeated claim');
    expectEqual(await group.commit(1, 1, write('a', '1')), false, 'a late copy');
    expectEqual(await group.load('a'), [undefined], 'the deleted row');
  }),

  storeCase('a commit whose response is lost is confirmed by its retry', async (group, { link }, { env }) => {
    await group.claim(1, 0);
    link.set('swallow');
    const commit = (): Promise<boolean> => group.commit(1, 1, write('a', '1'));
    expectEqual(await retry(env, commit, { delayMs: 50 }), true, 'the retry');
    expectEqual(await group.load('a'), ['1'], 'the row');
  }),

  storeCase('a fenced shard does not fail the rest of its batch', async (group) => {
    const shards = Array.from({ length: 40 }, (_, shard) => shard);
    await group.claim(1, ...shards);
    await group.claim(2, 17);
    const commits = shards.map((shard): ActorCommit => {
      const length = shard === 3 ? (group.store.writesMax ?? 100) : 1;
      const writes = Array.from({ length }, (_, row) => write(`${shard}/${row}`, `${shard}`, FIRST + row));
      return { shard, generation: FIRST + 1, sequence: 1, writes };
    });
    const expected = shards.map((shard) => shard !== 17);
    expectEqual(await group.store.commit(group.name, commits), expected, 'the results');
    const rows = shards.map((shard) => ({ shard, key: `${shard}/0` }));
    const values = shards.map((shard) => (shard === 17 ? undefined : `${shard}`));
    expectEqual(await group.store.load(group.name, rows), values, 'the rows');
    expectEqual(await group.due(0, 5, [1, 17, 33]), ['1 1/0 0', '33 33/0 0'], 'the due rows of three shards');
  }),

  storeCase('a batch of several mebibytes is stored', async (group) => {
    const [shards, value] = [[0, 1, 2, 3, 4, 5], 'x'.repeat(400_000)];
    await group.claim(1, ...shards);
    const commits = shards.map((shard) => ({
      shard,
      generation: FIRST + 1,
      sequence: 1,
      writes: [write(`${shard}`, value)],
    }));
    expectEqual((await group.store.commit(group.name, commits)).includes(false), false, 'whether a commit has failed');
    const [last] = await group.store.load(group.name, [{ shard: 5, key: '5' }]);
    expectEqual(last?.length, value.length, 'the length of the last row');
  }),

  storeCase('a takeover and a commit do not interleave', async (group) => {
    await group.claim(1, 0);
    for (let generation = 1; generation <= 10; generation++) {
      const takeOver = (): Promise<unknown> => group.claim(generation + 1, 0).then(() => group.load('a'));
      const [, seen] = await Promise.all([group.commit(generation, 1, write('a', `${generation}`)), takeOver()]);
      expectEqual(await group.load('a'), seen, 'the row, after the new owner has read it');
    }
  }),

  storeCase('keys and values are stored unchanged, and groups are separate', async (group) => {
    const printable = String.fromCharCode(...Array.from({ length: 95 }, (_, index) => 32 + index));
    const keys = ['a', 'A', 'a ', 'NULL', printable, 'k'.repeat(900)];
    const values = keys.map((key, index) => key.repeat(index === 4 ? 3000 : 1));
    await group.claim(1, 0);
    await group.commit(1, 1, ...keys.map((key, index) => write(key, values[index])));
    expectEqual(await group.load(...keys, 'missing', 'a'), [...values, undefined, 'a'], 'the rows');
    expectEqual(await new Group(group.store, `${group.name}-2`).load('a'), [undefined], 'another group');
  }),

  storeCase('due rows are listed earliest first and follow their writes', async (group) => {
    await group.claim(1, 0);
    const [a, b, c] = [FIRST + 30, FIRST + 20, FIRST + 10];
    await group.commit(1, 1, write('a', '1', a), write('b', '1', b), write('c', '1', c), write('d', '1'));
    expectEqual(await group.due(20, 10), ['0 b 20', '0 c 10'], 'up to a time');
    expectEqual(await group.due(30, 1), ['0 c 10'], 'up to a limit');
    await group.commit(
      1,
      2,
      write('a', '2', FIRST + 5, a),
      write('b', '2', undefined, b),
      write('c', undefined, undefined, c),
    );
    await group.commit(1, 3, write('a', '3', FIRST + 5, FIRST + 5));
    expectEqual(await group.due(100, 10), ['0 a 5'], 'after the changes');
  }),

  storeCase('a listing of due rows starts at the given time, or ignores it', async (group) => {
    await group.claim(1, 0);
    await group.commit(1, 1, ...['a', 'b', 'c', 'd'].map((key, index) => write(key, '1', FIRST + index)));
    const rows = await group.store.due(group.name, [0], FIRST + 10, 2, FIRST + 1);
    const keys = rows.map(({ key }) => key).sort();
    expectEqual(keys, keys[0] === 'a' ? ['a', 'b'] : ['b', 'c'], 'the page');
  }),

  storeCase('keys are listed by prefix, in pages and across shards', async (group) => {
    const shards = Array.from({ length: 20 }, (_, shard) => shard);
    const prefix = 'a[*]%_\\/';
    const keysOf = (shard: number): string[] =>
      (shard % 17 === 1 ? ['', ' ', 'x', 'x/1', '~'] : ['']).map((rest) => `${prefix}${shard}${rest}`);
    await group.claim(1, ...shards);
    const commits = shards.map((shard): ActorCommit => {
      const writes = [...keysOf(shard), `a*%_/${shard}`, `b/${shard}`].map((key) => write(key, '1'));
      return { shard, generation: FIRST + 1, sequence: 1, writes };
    });
    await group.store.commit(group.name, commits);
    await group.commit(1, 2, write(`${prefix}0`));
    const found = new Set<string>();
    let cursor: string | undefined;
    do {
      const { keys, next } = await group.store.keys(group.name, { shards, prefix, cursor, limit: 3 });
      for (const key of keys) found.add(key);
      cursor = next;
    } while (cursor !== undefined);
    expectEqual([...found].sort(), shards.slice(1).flatMap(keysOf).sort(), 'the keys');
  }),
];
