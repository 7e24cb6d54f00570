/** Each feature's share of the load of a failover test. */

import type { Coordinator } from '@quorate/engines';
import { defineActor, startActors } from 'quorate/actors';
import { expect, onTestFinished } from 'vitest';
import { PATIENT, type Replicated } from '../../servers/replicated-servers.fixture.ts';
import { expectInOrder, idsIn, type Load, missing, type Write } from './failover-load.fixture.ts';

export interface Sql {
  query(text: string): Promise<unknown>;
}

export interface World {
  readonly load: Load;
  readonly servers: Replicated;
  /** Two coordinators, each with its own connections. */
  readonly both: readonly [Coordinator<Sql>, Coordinator<Sql>];
}

/** Starts a feature's load. The result checks it afterwards, and returns the acknowledged writes that are lost. */
type Feature = (world: World) => Promise<() => Promise<readonly string[]>>;

const KEYS = ['a', 'b'];
const SOON = { ttlMs: 4000, pollMs: 200 };

const book = (tx: Sql, id: string): Promise<void> => tx.query(`insert into ledger values ('${id}')`).then(() => {});

/** Expects the ledger to have each of these entries once, and no other with that prefix. */
async function expectBooked({ servers }: World, prefix: string, ids: readonly string[]): Promise<void> {
  if (servers.sql === undefined) return;
  const booked = async () =>
    (await servers.sql!(`select id from ledger where id like '${prefix} %'`)).map(({ id }) => id).sort();
  await expect.poll(booked, PATIENT).toEqual(ids.map((id) => `${prefix} ${id}`).sort());
}

async function expectDelivered(what: string, writes: readonly Write[], found: readonly string[]): Promise<string[]> {
  await expect.poll(() => missing(idsIn(writes, 'durable'), found), { ...PATIENT, message: what }).toEqual([]);
  expectInOrder(what, writes, found);
  return missing(idsIn(writes, 'exposed'), found);
}

const jobs =
  (shards: number): Feature =>
  async ({ load, both }) => {
    const queueOf = (shared: Coordinator<Sql>) => shared.queue<string>(`jobs ${shards}`, shards > 1 ? { shards } : {});
    const handled: string[] = [];
    for (const shared of both) queueOf(shared).work(({ data }) => void handled.push(data), SOON);
    const queue = queueOf(both[0]);
    const writes = load.repeat(KEYS, ({ key, id }) => queue.add(id, { key }));
    return async () => {
      await expect.poll(() => queue.counts(), PATIENT).toMatchObject({ waiting: 0, delayed: 0, running: 0, dead: 0 });
      return expectDelivered('jobs', writes, handled);
    };
  };

const events: Feature = async (world) => {
  const { load, both, servers } = world;
  const [stream, other] = both.map((shared) => shared.stream<string>('events', { partitions: 2 }));
  const options = { ...SOON, from: 'earliest' } as const;
  const handled: string[] = [];
  const handledLate: string[] = [];
  for (const each of [stream!, other!]) each.consume('early', ({ body }) => void handled.push(body), options);
  if (servers.sql !== undefined) {
    const bookAll = async (tx: Sql, batch: readonly { body: string }[]): Promise<void> => {
      for (const { body } of batch) await book(tx, `event ${body}`);
    };
    other!.consumeBatches('ledger', (all, batch) => batch.transaction((tx) => bookAll(tx, all)), options);
  }
  let hasLateGroup = false;
  const writes = load.repeat(KEYS, ({ key, id, begunIn }) => {
    // The replica may never learn of this group.
    if (begunIn !== 'before' && !hasLateGroup) {
      hasLateGroup = true;
      other!.consume('late', ({ body }) => void handledLate.push(body), options);
    }
    return stream!.append([{ key, body: id }]);
  });
  return async () => {
    const stored: string[] = [];
    for await (const { body } of stream!.read()) stored.push(body);
    expect(new Set(stored).size, 'distinct events').toBe(stored.length);
    for (const found of [handled, handledLate]) {
      await expect.poll(() => missing(stored, found), PATIENT).toEqual([]);
      expectInOrder('handled events', writes, found);
    }
    await expectBooked(world, 'event', stored);
    return expectDelivered('stored events', writes, stored);
  };
};

const runs: Feature = async (world) => {
  const { load, both, servers } = world;
  const [workflow, other] = both.map((shared) =>
    shared.workflow('runs', async (wf, id: string) => {
      await wf.step('first', ({ emit }) => emit(id));
      if (servers.sql !== undefined) await wf.transaction('book', (tx) => book(tx, `run ${id}`));
      await wf.sleep('pause', 300);
      return wf.receive('approval');
    }),
  );
  for (const each of [workflow!, other!]) each.work(SOON);
  const approve = (id: string): Promise<void> => other!.signal(id, 'approval', id, { dedupeKey: id });
  const writes = load.repeat(['a'], async ({ id }) => {
    await workflow!.start(id, id);
    // The failover may have lost the run since its start.
    await approve(id).catch((error) => Promise.reject(Object.assign(error, { outcome: 'unknown' })));
  });
  return async () => {
    const stored: string[] = [];
    for (const { id, state, begunIn } of writes) {
      if ((await workflow!.get(id)) === undefined) continue;
      stored.push(id);
      if (state !== 'durable' && (begunIn !== 'after' || state === 'unknown')) await approve(id);
    }
    for (const id of stored) expect(await workflow!.result(id)).toBe(id);
    await expectBooked(world, 'run', stored);
    for (const id of stored) {
      const chunks: unknown[] = [];
      for await (const { value } of workflow!.output(id)) chunks.push(value);
      expect(chunks.at(-1), 'the output of a run').toBe(id);
      expect(await workflow!.delete(id)).toBe(true);
    }
    return expectDelivered('runs', writes, stored);
  };
};

/** One sharded run that restarts after each request, with the list of those that it has answered. */
const restarts: Feature = async ({ load, both }) => {
  const [workflow, other] = both.map((shared) =>
    shared.workflow<string[]>(
      'restarts',
      async (wf, ids) => {
        const request = await wf.request<string>('add');
        await request.reply(ids);
        return wf.restart([...ids, request.value]);
      },
      { shards: 3 },
    ),
  );
  await workflow!.start('list', []);
  other!.work(SOON);
  const add = (id: string, waitMaxMs: number) =>
    workflow!.request<string[]>('list', 'add', id, { dedupeKey: id, waitMaxMs });
  const writes = load.repeat(['a'], ({ id }) => add(id, 10_000));
  return async () => {
    const ids = await add('last', PATIENT.timeout);
    expect(new Set(ids).size, 'distinct requests').toBe(ids.length);
    return expectDelivered('requests', writes, ids);
  };
};

/** Two writers compete for the next version of one key. */
const versions: Feature = async ({ load, both }) => {
  const accounts = both.map((shared) => shared.stream<string>('accounts', { versioned: true }));
  const history = async (at: number) => {
    const all: { body: string; version: number }[] = [];
    for await (const { body, version } of accounts[at]!.read({ key: 'ann' })) all.push({ body, version });
    return all;
  };
  const writes = load.repeat(KEYS, async ({ key, id }) => {
    const at = KEYS.indexOf(key);
    try {
      const expectedVersion = (await history(at)).length;
      await accounts[at]!.append([{ key: 'ann', body: `${id}@${expectedVersion + 1}` }], { expectedVersion });
    } catch (error) {
      throw Object(error).reason === 'version-conflict' ? new Error('the other writer came first') : error;
    }
  });
  return async () => {
    const stored = await history(0);
    const numbers = stored.map(({ body, version }) => [version, Number(body.split('@')[1])]);
    expect(numbers, 'stored and expected versions').toEqual(stored.map((_, at) => [at + 1, at + 1]));
    const ids = stored.map(({ body }) => body.split('@')[0]!);
    return expectDelivered('versioned events', writes, ids);
  };
};

const messages: Feature = async ({ load, both, servers }) => {
  if (servers.sql === undefined) return async () => [];
  const delivered: string[] = [];
  for (const shared of both) {
    const relaying = shared.outbox<string>('messages').relay(({ body }) => void delivered.push(body), SOON);
    relaying.catch((error: unknown) => load.faults.push(error));
  }
  const outbox = both[1].outbox<string>('messages');
  const writes = load.repeat(KEYS, ({ key, id }) => both[1].transaction((tx) => outbox.send(tx, { key, body: id })));
  return async () => {
    await expect.poll(() => both[0].outboxes(), PATIENT).toEqual([]);
    return expectDelivered('messages', writes, delivered);
  };
};

const locks: Feature = async ({ load, both }) => {
  const tokens: bigint[] = [];
  const errors = { 'lease-lost': true };
  for (const shared of both)
    load.repeat(['a'], () =>
      shared
        .lock('contended', { ttlMs: SOON.ttlMs })
        .run(({ token }) => void tokens.push(token))
        .catch((error) => Promise.reject(error.code in errors ? new Error('lost') : error)),
    );
  return async () => {
    expect(tokens, 'fencing tokens').toEqual([...new Set(tokens)].sort((a, b) => Number(a - b)));
    return [];
  };
};

const keysAndSagas: Feature = async ({ load, both }) => {
  const [sagas, other] = both.map((shared) =>
    shared.sagas<string>(
      'sagas',
      [
        { name: 'first', run() {}, compensate() {} },
        { name: 'second', run() {} },
      ],
      { ttlMs: SOON.ttlMs },
    ),
  );
  const once = (id: string, result: string) => both[0].once(id, () => result, { ttlMs: SOON.ttlMs });
  const keys = load.repeat(['key'], ({ id }) => once(id, 'first'));
  const started = load.repeat(['saga'], ({ id }) => sagas!.run(id, id));
  return async () => {
    for (const { id } of started) expect((await other!.run(id, id)).kind).toBe('completed');
    const kept: string[] = [];
    for (const { id } of keys) {
      const resultOf = (): Promise<string> => once(id, 'again');
      await expect.poll(resultOf, PATIENT).toBeDefined();
      if ((await resultOf()) === 'first') kept.push(id);
    }
    return expectDelivered('idempotency keys', keys, kept);
  };
};

const actors: Feature = async ({ load, both }) => {
  const list = defineActor('list', {
    state: () => [] as string[],
    calls: { add: (self, id: string) => void self.state.push(id) },
    reads: { all: (self) => self.state },
  });
  const system = await startActors(both[1] as Coordinator<never>, { list }, { shards: 2, tls: false });
  onTestFinished(() => system.close());
  const writes = load.repeat(['a'], ({ id }) => system.list('a').add(id));
  return async () => expectDelivered('calls of an actor', writes, await system.list('a').all());
};

const background: Feature = async ({ load, both }) => {
  let ticks = 0;
  for (const shared of both) await shared.cron('tick', { everyMs: 1000, ttlMs: SOON.ttlMs }, () => void ticks++);
  const [here, there] = await Promise.all(both.map((shared) => shared.settings('flags', { n: 0 }, { pollMs: 200 })));
  let scheduled = 0;
  await both[0].queue('scheduled').schedules.put('often', { everyMs: 1000 });
  both[1].queue('scheduled').work(() => void scheduled++, SOON);
  const limit = both[0].limit('calls', { perSecond: 1000 });
  const cache = both[1].cache('values', (key) => key, { freshMs: 100 });
  load.repeat(['a'], ({ n, id }) => Promise.all([here!.set({ n }), limit.tryAcquire(), cache.get(id)]));
  return async () => {
    await here!.set({ n: -1 });
    await expect.poll(() => there!.values.n, PATIENT).toBe(-1);
    for (const count of [() => ticks, () => scheduled]) await expect.poll(count, PATIENT).toBeGreaterThan(count());
    return [];
  };
};

export const FEATURES: readonly Feature[] = [
  jobs(1),
  jobs(3),
  events,
  runs,
  restarts,
  versions,
  messages,
  locks,
  keysAndSagas,
  actors,
  background,
];
