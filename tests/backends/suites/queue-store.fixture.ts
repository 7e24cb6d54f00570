/** Tests of a `QueueStore` that are too slow for the conformance suite, which also runs with many seeds. */
import type { Coordinator, Queue, QueueWorkOptions } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { expect, test, vi } from 'vitest';

type Store = NonNullable<Coordinator['backend']['queues']>;
type NewJob = Parameters<Store['add']>[1][number];
type Settlement = Parameters<Store['exchange']>[1][number];

/** The part of a queue that is the same for every type of transaction. */
interface AnyQueue<D> extends Pick<Queue<D>, 'add' | 'addMany' | 'result' | 'counts' | 'purge'> {
  work(handler: (job: { readonly data: D }) => unknown, options?: QueueWorkOptions): unknown;
}

export const HOUR_MS = 3_600_000;
export const KEEP = { keepMs: HOUR_MS, keepDeadMs: HOUR_MS };
export const WAIT = { timeout: 40_000, interval: 20 };

/** Waits for the counts. `expect.poll` loses track of its test while the suites of two servers run concurrently. */
export const expectCounts = (queue: { counts(): Promise<object> }, counts: object): Promise<void> =>
  vi.waitFor(async () => expect(await queue.counts()).toMatchObject(counts), WAIT);
const STATES = ['waiting', 'delayed', 'running', 'completed', 'dead', 'cancelled'] as const;
const STEPS = 150;
/** Text that needs escaping in every format. */
const ODD = `}{'"\\/?%é🎈 `;

export const idOf = (number: number): string => number.toString(16).padStart(24, '0');

/** Opens a coordinator, which is closed at the end of the test. */
export type Open = () => Promise<{
  readonly backend: { readonly queues?: Store };
  queue<D>(name: string): AnyQueue<D>;
}>;

async function listAll(
  store: Store,
  queue: string,
  state: (typeof STATES)[number],
  cursor?: string,
): Promise<object[]> {
  const { jobs, next } = await store.list(queue, state, 3, cursor);
  const page = jobs.map(({ addedAtMs: _, runAtMs, startedAtMs, finishedAtMs, ...job }) => ({
    ...job,
    result: job.result && JSON.parse(job.result),
    hasTimes: [runAtMs, startedAtMs, finishedAtMs].map((time) => time !== undefined),
  }));
  return next === undefined ? page : [...page, ...(await listAll(store, queue, state, next))];
}

const byId = (jobs: readonly object[]): object => Object.fromEntries(jobs.map((job) => [Object(job).id, job]));

/** Applies the same random operations to a store and to the queue model, which the memory store runs. */
export async function compareWithModel(store: Store, seed: number): Promise<void> {
  const reference = memory().backend.queues!;
  const queue = `model ${seed} ${ODD}`;
  let state = seed;
  const pick = <T>(...choices: readonly T[]): T => {
    state = (state * 48_271) % 0x7fff_ffff;
    return choices[Math.floor(state / 256) % choices.length]!;
  };
  const both = async <T>(what: string, call: (store: Store) => Promise<T>): Promise<T> => {
    const expected = await call(reference);
    expect(await call(store), `seed ${seed}: ${what}`).toEqual(expected);
    return expected;
  };
  let lastId = seed * 10_000;
  const ids = [idOf(0)];
  const claims: { id: string; claimId: string; key: string | undefined; crashes: number }[] = [];
  const specs = new Map<string, NewJob>();
  const newJob = (dedupeKey: string | undefined, isAlone: boolean): NewJob => {
    // Within one batch, SQL stores may reorder the jobs of an unordered key that have a dedupe key.
    const key = dedupeKey === undefined || isAlone ? pick(undefined, 'a', ODD, 'wide', 'wide') : pick(undefined, 'a');
    ids.push(idOf(++lastId));
    return {
      ...{ id: idOf(lastId), data: JSON.stringify(`${lastId}${ODD}\0`), options: pick(undefined, '{"a":1}') },
      ...{
        priority: pick(0, 0, -3, 7),
        delayMs: pick(0, 0, 0, 0, HOUR_MS),
        runAtMs: pick(undefined, undefined, 1),
      },
      ...{ key, keyConcurrentMax: key === 'wide' ? 3 : 1, dedupeKey, replaces: !!dedupeKey && pick(true, false) },
      version: pick(undefined, undefined, 1, 2),
    };
  };
  const add = (): Promise<unknown> => {
    const dedupeKeys = pick([undefined], [ODD], ['d'], [undefined, 'd', undefined, ODD], Array(4).fill(undefined));
    const jobs = dedupeKeys.map((dedupeKey) => newJob(dedupeKey, dedupeKeys.length === 1));
    // A named job may exist, may have finished, or may have been deleted.
    const named = { ...newJob(undefined, true), id: idOf(seed * 10_000 + 9_990 + pick(0, 1, 2)), isNamed: true };
    if (pick(true, false, false)) jobs.splice(0, jobs.length, { ...named, replacesCancelled: pick(true, false) });
    for (const job of jobs) specs.set(job.id, job);
    ids.push(named.id);
    return both('add', (each) =>
      each.add(queue, jobs).then(
        (added) => added.map((id, index) => id ?? jobs[index]!.id),
        ({ reason }) => reason,
      ),
    );
  };
  const claim = async (): Promise<void> => {
    const request = {
      claimId: idOf(++lastId),
      isRepeat: false,
      limit: 100,
      ttlMs: HOUR_MS,
      acceptsSuspect: true,
      versions: pick<number[] | undefined>([1, 2], [1, 2], [2], undefined),
    };
    const claimed = await both('claim', async (each) => {
      const { jobs } = await each.exchange(queue, [], request);
      const priorities = new Map(
        (
          await each.get(
            queue,
            jobs.map(({ id }) => id),
          )
        ).map((job) => [job.id, job.priority]),
      );
      // Stores differ in which of several keys gets its slot first, so jobs of equal priority are compared as a set.
      return {
        order: jobs.map(({ id }) => priorities.get(id)),
        jobs: jobs
          .map(({ id, data, options, key, attempt, crashes }) => ({ id, data, options, key, attempt, crashes }))
          .sort((a, b) => a.id.localeCompare(b.id)),
      };
    });
    claims.push(...claimed.jobs.map(({ id, key, crashes }) => ({ id, key, crashes, claimId: request.claimId })));
  };
  const settle = async (): Promise<unknown> => {
    const chosen = pick(...claims, ...claims.slice(-3));
    if (chosen === undefined) return undefined;
    // Some claims stay in the list, and are used again when they are stale.
    if (pick(true, true, true, false)) claims.splice(claims.indexOf(chosen), 1);
    const [error, delayMs] = [`${ODD}\0\ud800`, pick(0, 0, HOUR_MS)];
    const outcomes = [
      { kind: 'complete', result: pick(undefined, JSON.stringify(ODD)) },
      {
        kind: 'release',
        delayMs,
        yieldsSlot: pick(true, false),
        dedupeKey: specs.get(chosen.id)!.dedupeKey,
        version: pick(undefined, 2),
      },
      { kind: 'retry', error, delayMs },
      { kind: 'fail', error, keepsSlot: pick(true, false) },
    ] as const;
    const { id, claimId } = chosen;
    const settlement: Settlement = {
      id,
      claimId,
      progress: pick(undefined, '1'),
      options: pick(undefined, '{"b":2}'),
      ...pick<(typeof outcomes)[number]>(...outcomes),
    };
    return both(settlement.kind, async (each) => (await each.exchange(queue, [settlement])).rejected);
  };
  const manage = (): Promise<unknown> => {
    const id = pick(...ids);
    const extended = claims.slice(-1).map(({ id, claimId }) => ({ id, claimId, progress: '2', options: '{"c":3}' }));
    // A second crash would make a suspect, and stores differ in their order.
    const expiring = claims
      .filter(({ crashes }) => crashes === 0)
      .slice(0, 1)
      .map(({ id, claimId }) => ({ id, claimId }));
    const recent = pick(...ids.slice(-8));
    const change = {
      priority: pick(undefined, 0, 9),
      due: pick(undefined, { delayMs: pick(0, 0, HOUR_MS), runAtMs: pick(undefined, 1) }),
    };
    return pick<() => Promise<unknown>>(
      () => both('cancel', (each) => each.cancel(queue, [id])),
      () => both('cancel unclaimed', (each) => each.cancel(queue, [id, recent], { result: JSON.stringify(ODD) })),
      () => both('keep ids', (each) => each.maintain(queue, { ...KEEP, keepMax: 0, keepIdsMs: HOUR_MS })),
      () => both('purge dead', (each) => each.purge(queue, 'dead', 100)),
      () => both('redrive', (each) => each.redrive(queue, 100)),
      () => both('purge', (each) => each.purge(queue, 'cancelled', 100)),
      () => both('update', (each) => each.update(queue, [id, recent], change)),
      () => both('update', (each) => each.update(queue, [recent], change)),
      () => both('delete', (each) => each.delete(queue, [id])),
      () => both('expire', (each) => each.extend(queue, expiring, 0)),
      () => both('extend', (each) => each.extend(queue, extended, HOUR_MS)),
    )();
  };
  for (let step = 1; step <= STEPS; step++) {
    await pick(add, claim, settle, settle, settle, manage, manage)();
    await both('maintain', (each) => each.maintain(queue, KEEP));
    await both(`the counts after step ${step}`, (each) => each.counts(queue, 1000));
  }
  for (const state of STATES) await both(state, async (each) => byId(await listAll(each, queue, state)));
  expect(await store.names()).toContain(queue);
}

export function testQueueStore(open: Open): void {
  test('random queue operations have the same results as in the model', async () => {
    await compareWithModel((await open()).backend.queues!, Number(process.env['QUORATE_SEED'] ?? 1));
  });

  test('a large batch with large payloads is added, and runs in the order of each key', async () => {
    const queue = (await open()).queue<string>('large');
    const data = (number: number): string => (number % 500 === 0 ? `${number} ${'"'.repeat(450_000)}` : `${number}`);
    const numbers = Array.from({ length: 1200 }, (_, number) => number);
    const ids = await queue.addMany(numbers.map((number) => ({ data: data(number), key: `${number % 300}` })));
    expect(new Set(ids).size).toBe(numbers.length);
    const seen: number[] = [];
    const handle = (job: { readonly data: string }): void => void seen.push(Number.parseInt(job.data, 10));
    for (const _ of [1, 2]) queue.work(handle, { ttlMs: 60_000 });
    await expectCounts(queue, { completed: numbers.length });
    const byKey = (list: number[]): number[] => list.toSorted((a, b) => (a % 300) - (b % 300));
    expect(byKey(seen)).toEqual(byKey(numbers));
  });
}

/** Expects that a claim reads few rows, although many jobs of a lower and a higher version were added first. */
export async function expectVersionsApart(store: Store, rowsRead: () => Promise<number>): Promise<void> {
  const versions = [...Array(1500).fill(1), ...Array(1500).fill(3), 2];
  const jobs = versions.map(
    (version, index): NewJob => ({
      id: idOf(9_000_000 + index),
      version,
      data: `${version}`,
      options: undefined,
      priority: 0,
      delayMs: 0,
      runAtMs: undefined,
      key: undefined,
      keyConcurrentMax: 1,
      dedupeKey: undefined,
      replaces: false,
    }),
  );
  await store.add('versions', jobs);
  const request = { claimId: idOf(1), isRepeat: false, limit: 10, ttlMs: HOUR_MS, acceptsSuspect: true, versions: [2] };
  const before = await rowsRead();
  expect((await store.exchange('versions', [], request)).jobs.map(({ data }) => data)).toEqual(['2']);
  expect((await rowsRead()) - before).toBeLessThan(200);
}

/** Expects that a worker which hardly polls runs the jobs that another coordinator adds. */
export async function expectWakeUps(open: Open): Promise<void> {
  (await open()).queue<number>('idle').work(({ data }) => data, { pollMs: HOUR_MS });
  const queue = (await open()).queue<number>('idle');
  // The periodic cleanup would find one job every ten seconds.
  const signal = AbortSignal.timeout(25_000);
  for (let data = 0; data < 6; data++)
    expect(await queue.result(await queue.add(data, { delayMs: (data % 2) * 20 }), { signal })).toBe(data);
}

/** Expects the jobs of the stored samples: 1 and 2 in the line of a key, and 3 delayed. */
export async function expectSampleRuns(open: Open): Promise<void> {
  const queue = (await open()).queue<number>('sample');
  const ran: number[] = [];
  queue.work(({ data }) => void ran.push(data));
  await expectCounts(queue, { completed: 2, delayed: 1 });
  expect(ran).toEqual([1, 2]);
}

/** @param unindex Changes the queue into one of an earlier release, which did not index dead letters by key. */
export async function expectEarlierDeadLetters(open: Open, name: string, unindex: () => unknown): Promise<void> {
  const openQueue = async (): Promise<Queue> => (await open()).queue(name) as unknown as Queue;
  const queue = await openQueue();
  await queue.addMany(['é', 'b', 'é'].map((key, data) => ({ data, key })));
  await queue.work(() => Promise.reject(new Error('no')), { attemptsMax: 1, whenPoisoned: 'skip' }).stopWhenEmpty();
  await unindex();
  const upgraded = await openQueue();
  expect((await upgraded.list('dead', { key: 'é' })).jobs.map(({ data }) => data)).toEqual([2, 0]);
  expect([await upgraded.redriveAll({ key: 'é' }), await upgraded.redriveAll({ key: 'é' })]).toEqual([2, 0]);
}
