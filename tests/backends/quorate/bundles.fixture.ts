/** Tests of the bundles in which a cluster stores the jobs of one `add`. */
import { type Client, toText } from '@quorate/cluster/client';
import type { Coordinator } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { txn } from 'quorate';
import { describe, expect, test } from 'vitest';
import { HOUR_MS, idOf, KEEP } from '../suites/queue-store.fixture.ts';

type Store = NonNullable<Coordinator['backend']['queues']>;
type NewJob = Parameters<Store['add']>[1][number];
type Settlement = Parameters<Store['exchange']>[1][number];
export type Intercept = (method: 'txn' | 'range', send: () => Promise<unknown>, first: unknown) => Promise<unknown>;

/** Opens a store under the prefix `queues`. `intercept` makes each request. */
export type OpenStore = (intercept?: Intercept) => Promise<Store>;

const BUNDLE = 25;
const STATES = ['waiting', 'delayed', 'running', 'completed', 'dead', 'cancelled'] as const;

const jobsFrom = (first: number, count: number, fields: Partial<NewJob> = {}): NewJob[] =>
  Array.from({ length: count }, (_, index) => ({
    id: idOf(first + index),
    data: `${first + index}`,
    options: undefined,
    priority: 0,
    delayMs: 0,
    runAtMs: undefined,
    key: undefined,
    keyConcurrentMax: 1,
    dedupeKey: undefined,
    replaces: false,
    ...fields,
  }));

const idsOf = (jobs: readonly { readonly id: string }[]): string[] => jobs.map(({ id }) => id);

const claimOf = (number: number, limit: number) => ({
  claimId: idOf(number),
  isRepeat: false,
  limit,
  ttlMs: HOUR_MS,
  acceptsSuspect: false,
});

const completions = (jobs: readonly { readonly id: string }[], claim: number, result?: string): Settlement[] =>
  jobs.map(({ id }) => ({ id, claimId: idOf(claim), kind: 'complete', result }));

async function listAll(store: Store, queue: string, state: (typeof STATES)[number], limit: number) {
  let page = await store.list(queue, state, limit);
  const jobs = [...page.jobs];
  while (page.next !== undefined) {
    page = await store.list(queue, state, limit, page.next);
    jobs.push(...page.jobs);
  }
  return jobs.map(({ addedAtMs: _, runAtMs: __, startedAtMs, finishedAtMs, ...job }) => ({
    ...job,
    hasTimes: [startedAtMs !== undefined, finishedAtMs !== undefined],
  }));
}

/** Applies the same random operations on many jobs to two processes of a cluster, and to the queue model. */
async function compareWithModel(stores: readonly Store[], seed: number): Promise<void> {
  const model = memory().backend.queues!;
  const queue = `bundles ${seed}`;
  let state = seed;
  const pick = <T>(...choices: readonly T[]): T => {
    state = (state * 48_271) % 0x7fff_ffff;
    return choices[Math.floor(state / 256) % choices.length]!;
  };
  const both = async <T>(what: string, call: (store: Store) => Promise<T>): Promise<void> =>
    expect(await call(pick(...stores)), `seed ${seed}: ${what}`).toEqual(await call(model));
  const ids: string[] = [];
  const claims: { id: string; claimId: string }[][] = [];
  let lastClaim = 0;
  const add = (): Promise<void> => {
    const fields = { priority: pick(0, 0, 4), options: pick(undefined, '{"a":1}') };
    const withLongData = { ...fields, data: `"${'é'.repeat(300)}"` };
    const jobs = jobsFrom(ids.length, pick(25, 50, 60, 3), pick(fields, withLongData));
    ids.push(...idsOf(jobs));
    return both('add', (each) => each.add(queue, jobs));
  };
  const claim = async (): Promise<void> => {
    const request = claimOf(++lastClaim, pick(25, 50, 70, 1000, 7));
    const { jobs } = await pick(...stores).exchange(queue, [], request);
    // A large claim may stop at the end of a bundle.
    const limit = request.limit > BUNDLE && jobs.length > request.limit - BUNDLE ? jobs.length : request.limit;
    const expected = (await model.exchange(queue, [], { ...request, limit })).jobs;
    expect(jobs, `seed ${seed}: claim`).toEqual(expected.map((job) => ({ ...job, waitedMs: expect.any(Number) })));
    claims.push(jobs.map(({ id }) => ({ id, claimId: request.claimId })));
  };
  const held = () => pick([], ...claims.slice(-2), ...claims.slice(-1)).slice(pick(0, 0, 0, 9), pick(99, 99, 30));
  const settle = (): Promise<void> => {
    const outcome = pick<(id: string) => object>(
      () => ({ kind: 'complete' }),
      (id) => ({ kind: 'complete', result: `${Number.parseInt(id, 16)}` }),
      () => ({ kind: 'release', delayMs: 0 }),
      () => ({ kind: 'retry', error: 'again', delayMs: 0 }),
      (id) => (id.endsWith('7') ? { kind: 'fail', error: 'odd' } : { kind: 'complete' }),
    );
    const settlements = held().map((each) => ({ ...each, ...outcome(each.id) }) as Settlement);
    return both('settle', async (each) => (await each.exchange(queue, settlements)).rejected);
  };
  const manage = (): Promise<void> => {
    const some = [pick(idOf(0), ...ids), pick(idOf(1), ...ids.slice(-60))];
    const progress = pick(undefined, undefined, '1');
    const extended = held().map((each, index) => (index === 3 ? { ...each, progress } : each));
    return pick(
      () => both('cancel', (each) => each.cancel(queue, some)),
      () => both('delete', (each) => each.delete(queue, some)),
      () => both('update', (each) => each.update(queue, some, { priority: 9 })),
      () => both('extend', (each) => each.extend(queue, extended, HOUR_MS)),
      () => both('retain none', (each) => each.maintain(queue, { ...KEEP, keepMax: 0 })),
      () => both('get', async (each) => (await each.get(queue, some)).map((job) => [job.state, job.data, job.result])),
    )();
  };
  for (let step = 1; step <= 70; step++) {
    await pick(add, claim, claim, settle, settle, manage)();
    await both(`the counts after step ${step}`, (each) => each.counts(queue, 10_000));
  }
  for (const listed of STATES)
    await both(listed, async (each) => {
      const jobs = await listAll(each, queue, listed, 40);
      return listed === 'waiting' ? jobs : jobs.toSorted((a, b) => a.id.localeCompare(b.id));
    });
}

export function testBundles(open: OpenStore, connect: () => Promise<Client>): void {
  /** Returns the keys of a queue that start with `prefix`. */
  async function keysOf(queue: string, prefix = ''): Promise<string[]> {
    await using client = await connect();
    const root = `queues/queue/1/${queue}/`;
    return (await client.range({ prefix: root + prefix })).kvs.map(({ key }) => toText(key).slice(root.length));
  }

  describe('bundles of jobs', () => {
    test.each([1, 2].map((seed) => seed + 2 * Number(process.env['QUORATE_SEED'] ?? 0)))(
      'random operations have the same results as in the model (seed %i)',
      async (seed) => compareWithModel([await open(), await open()], 7919 * seed),
    );

    test('jobs that are claimed, renewed and completed together stay bundles, and retention leaves nothing', async () => {
      const store = await open();
      await store.add('whole', jobsFrom(0, 2 * BUNDLE));
      const { jobs, dueInMs } = await store.exchange('whole', [], claimOf(1, 100));
      expect(dueInMs).toBeGreaterThan(HOUR_MS / 2);
      expect((await store.extend('whole', completions(jobs, 1), 2 * HOUR_MS)).lost).toEqual([]);
      await store.exchange('whole', completions(jobs, 1, '"done"'));
      expect(await keysOf('whole', 'bundled/done/completed/')).toHaveLength(2);
      expect(await store.get('whole', [idOf(31)])).toMatchObject([{ data: '31', result: '"done"', attempt: 1 }]);
      await store.maintain('whole', { ...KEEP, keepMax: 7 });
      expect(idsOf(await listAll(store, 'whole', 'completed', 3))).toEqual(idsOf(jobs.slice(-7)).reverse());
      await store.maintain('whole', { ...KEEP, keepMax: 0 });
      expect(await keysOf('whole')).toEqual(['ended', 'reserved/', 'wake']);
    });

    test('an expired claim returns a bundle, fences its worker, and makes suspects the second time', async () => {
      const [store, other] = await Promise.all([open(), open()]);
      await store.add('expiring', jobsFrom(0, BUNDLE));
      const { jobs } = await store.exchange('expiring', [], { ...claimOf(1, 100), ttlMs: 0 });
      await other.maintain('expiring', KEEP);
      const again = await other.exchange('expiring', [], { ...claimOf(2, 100), ttlMs: 0 });
      expect(again.jobs).toEqual(jobs.map((job) => ({ ...job, attempt: 2, crashes: 1, waitedMs: expect.any(Number) })));
      expect((await store.exchange('expiring', completions(jobs, 1))).rejected).toEqual(idsOf(jobs));
      await other.maintain('expiring', KEEP);
      const suspects = await store.exchange('expiring', [], { ...claimOf(3, 100), acceptsSuspect: true });
      expect(suspects.jobs).toMatchObject([{ id: idOf(0), crashes: 2 }]);
    });

    test('an add and a claim whose responses were lost can be repeated', async () => {
      const store = await open();
      await store.add('repeated', jobsFrom(0, 2 * BUNDLE));
      const first = await store.exchange('repeated', [], claimOf(1, BUNDLE));
      // Single calls are merged differently each time.
      await store.add('repeated', jobsFrom(10, 2 * BUNDLE));
      const other = await open();
      expect((await other.exchange('repeated', [], { ...claimOf(1, BUNDLE), isRepeat: true })).jobs).toEqual(
        first.jobs.map((job) => ({ ...job, waitedMs: undefined })),
      );
      expect(idsOf(await listAll(store, 'repeated', 'waiting', 100))).toEqual(idsOf(jobsFrom(BUNDLE, 35)));
    });

    test('results that exceed one request are all stored', async () => {
      const store = await open();
      await store.add('results', jobsFrom(0, BUNDLE));
      const { jobs } = await store.exchange('results', [], claimOf(1, BUNDLE));
      const result = JSON.stringify('x'.repeat(100_000));
      expect((await store.exchange('results', completions(jobs, 1, result))).rejected).toEqual([]);
      expect((await store.get('results', idsOf(jobs))).filter((job) => job.result === result)).toHaveLength(BUNDLE);
    });

    test('concurrent workers split bundles, and claim each job once', async () => {
      const stores = await Promise.all([open(), open(), open()]);
      await stores[0].add('shared', jobsFrom(0, 8 * BUNDLE));
      const claimed: string[] = [];
      const work = async (store: Store, worker: number): Promise<void> => {
        for (let claim = 1000 * worker; ; claim++) {
          const { jobs } = await store.exchange('shared', [], claimOf(claim, [9, 20, 60][worker]!));
          if (jobs.length === 0) return;
          claimed.push(...idsOf(jobs));
          expect((await store.exchange('shared', completions(jobs, claim))).rejected).toEqual([]);
        }
      };
      await Promise.all(stores.map(work));
      expect(claimed.sort()).toEqual(idsOf(jobsFrom(0, 8 * BUNDLE)));
    });

    test.each([
      ['get', 'bundle/', async (store: Store) => (await store.get('split-get', [idOf(3)])).length, 1],
      ['list', 'bundled/', async (store: Store) => (await store.list('split-list', 'waiting', 99)).jobs.length, BUNDLE],
    ])('%s finds the jobs of a bundle that is split between its reads', async (name, prefix, read, count) => {
      const other = await open();
      await other.add(`split-${name}`, jobsFrom(0, BUNDLE));
      let splits = 0;
      const store = await open(async (method, send, keys) => {
        const isOfBundle = method === 'range' && toText(Object(keys).from ?? keys).includes(`/${prefix}`);
        if (isOfBundle && splits++ === 0) await other.update(`split-${name}`, [idOf(9)], { priority: 1 });
        return send();
      });
      expect(await read(store)).toBe(count);
      expect(await keysOf(`split-${name}`, 'bundle')).toEqual([]);
    });

    test('pages list each job of concurrent adds once', async () => {
      const stores = await Promise.all([open(), open(), open()]);
      await Promise.all(stores.map((store, index) => store.add('paged', jobsFrom(30 * index, 30))));
      expect(idsOf(await listAll(stores[0], 'paged', 'waiting', 4)).sort()).toEqual(idsOf(jobsFrom(0, 90)));
    });

    test('an add with the shortest keys stays within the operations of a request', async () => {
      const store = await open();
      await store.add('s', jobsFrom(0, 5500, { data: '0' }));
      expect((await store.counts('s', 10_000)).waiting).toBe(5500);
    });

    test('a sample of a bundle is claimed', async () => {
      await using client = await connect();
      const put = (key: string, value: string) => txn.put(`queues/queue/1/bundle-sample/${key}`, value);
      const ids = idsOf(jobsFrom(0, BUNDLE));
      const seq = `000000000000010000${ids[0]}00`;
      const fields =
        '"added":1577836800000,"due":1577836800000,"size":1,"priority":0,"attempt":0,"crashes":0,"limit":1';
      const first = `{"id":"${ids[0]}","seq":"${seq}","place":"${seq}","stage":"ready",${fields}}`;
      const record = `{"first":${first},"ids":${JSON.stringify(ids)},"sizes":[${ids.map(() => 1)}]}`;
      const jobs = ids.flatMap((id) => [put(`job/${id}`, ids[0]!), put(`data/${id}`, '7')]);
      const index = put(`bundled/open/ready/3e8${seq}${ids[0]}`, record);
      await client.txn({ then: [...jobs, put(`bundle/${ids[0]}`, record), index] });
      const store = await open();
      expect(await store.get('bundle-sample', [idOf(4)])).toMatchObject([{ state: 'waiting', data: '7' }]);
      expect(idsOf((await store.exchange('bundle-sample', [], claimOf(1, 100))).jobs)).toEqual(ids);
    });
  });
}
