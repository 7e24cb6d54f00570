/**
 * Runs triggers and waits in simulation while their processes crash, pause, and lose or delay messages. The events of
 * each key follow one script, so every run and every job has exactly one right outcome.
 */
import type { Env } from '@quorate/env';
import { type SimNode, World } from '@quorate/sim/world';
import { expect } from 'vitest';
import { MemoryBackend } from '../../../../backends/memory/index.ts';
import { LossyLink } from '../../../../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../../../../coordinator.ts';
import { sleep } from '../../../../runtime/async/time.ts';

const TTL_MS = 600;
const FAULTS_UNTIL_MS = 4000;
const FINISHED_BY_MS = 40_000;
/** Fewer than the five that make a run stuck or stop a partition. */
const OUTAGES_MAX = 3;
const KEYS = ['a', 'b', 'c'];
/** What comes before the start must have no effect, and neither must the second start. */
const SCRIPT = 'cancel note0 scan0 start note1 scan1 noise start note2 scan2 note3 scan3'.split(' ');
const EXPECTED = ['scan1', 'note1', 'scan2', 'note2', 'scan3', 'note3'];

/** A deliberate bug in the store. */
export type Bug = 'forgets waits' | 'forgets ids';

function declare(shared: Coordinator) {
  const events = shared.stream<string>('events', { partitions: 2 });
  const runs = shared.workflow('runs', async (wf, seen: string[]): Promise<string[]> => {
    const { body } = await wf.waitFor('scan', events, { key: wf.id, when: (event) => event.body.startsWith('scan') });
    const all = [...seen, body, await wf.receive<string>('note')];
    if (all.length < EXPECTED.length) return wf.restart(all);
    // A repeat of a signal would show here.
    return [...all, ...[(await wf.receive<string>('note', { timeoutMs: 3 * TTL_MS })) ?? []].flat()];
  });
  return { events, runs, jobs: shared.queue<string>('jobs') };
}

function work(shared: Coordinator): void {
  const { events, runs, jobs } = declare(shared);
  const options = { ttlMs: TTL_MS, pollMs: 200 };
  const consuming = { ...options, from: 'earliest', retryDelayMs: () => 50, attemptsMax: 1000 } as const;
  runs.work(options);
  runs.on(
    events,
    ({ key, body }) => {
      if (body === 'start') return { start: key, input: [] };
      if (body === 'cancel') return { cancel: key };
      return body.startsWith('note') ? { signal: key, name: 'note', value: body } : undefined;
    },
    consuming,
  );
  jobs.on(events, ({ key, body }) => ({ data: `${key} ${body}` }), consuming);
}

function inject(bug: Bug | undefined, { records, queues }: MemoryBackend): void {
  const [list, add] = [records.list.bind(records), queues.add.bind(queues)];
  let count = 0;
  if (bug === 'forgets waits')
    records.list = async (prefix) => (prefix.startsWith('workflow-waits/') ? [] : list(prefix));
  if (bug === 'forgets ids')
    queues.add = (queue, jobs) =>
      add(queue, queue === 'jobs' ? jobs.map((job) => ({ ...job, id: `${++count}`.padStart(24, '0') })) : jobs);
}

/** Rejects if an invariant is broken. Returns the number of crashes. */
export async function runWithCrashes(seed: bigint, bug?: Bug): Promise<number> {
  const world = new World({ seed });
  const [dice, server] = [world.stream('faults'), world.node('server')];
  server.start(() => {});
  await world.run({ forMs: 1 });
  const backend = new MemoryBackend(server.env);
  inject(bug, backend);
  const isFaulty = (): boolean => world.nowMs < FAULTS_UNTIL_MS;
  const begin = (env: Env): void => {
    const delayMs = (): number =>
      isFaulty() && dice.below(60) === 0 ? TTL_MS + dice.below(TTL_MS) : 1 + dice.below(10);
    const link = new LossyLink(env, server, () => isFaulty() && dice.below(60) === 0, delayMs);
    work(new Coordinator<never>(link.before(backend), env, undefined, { onWarning() {} }));
  };
  const nodes = ['a', 'b'].map((name) => world.node(name));
  for (const node of nodes) node.start(begin);
  let crashes = 0;
  const disturb = (node: SimNode): void => {
    if (!node.isRunning || node.isPaused) return;
    if (dice.below(4) === 0) return node.pause(2 * TTL_MS);
    crashes++;
    node.crash();
    world.at(world.nowMs + 50, 'restart', () => node.isRunning || node.start(begin));
  };
  // Faults follow the writes of triggers and wake-ups, so that they come before the group's position is stored.
  let outages = 0;
  for (const method of ['add', 'post'] as const) {
    const write = backend.queues[method]!.bind(backend.queues) as (...parameters: unknown[]) => never;
    backend.queues[method] = (...parameters: unknown[]) => {
      if (isFaulty() && dice.below(6) === 0 && outages++ < OUTAGES_MAX)
        world.at(world.nowMs + dice.below(10), 'fault', () => disturb(dice.pick(nodes)));
      return write(...parameters);
    };
  }

  const drive = async (env: Env): Promise<void> => {
    const { events, runs, jobs } = declare(new Coordinator<never>(backend, env));
    const play = async (key: string): Promise<void> => {
      for (const body of SCRIPT) {
        if (dice.below(2) === 0) await sleep(env, dice.below(700));
        // Only the stream can wake a run for its last scan.
        if (body === SCRIPT.at(-1) && key === KEYS[0]) await sleep(env, 2 * FAULTS_UNTIL_MS);
        await events.append([{ key, body }]);
      }
    };
    await Promise.all(KEYS.map(play));
    const isOver = async (): Promise<boolean> =>
      (await runs.counts()).completed === KEYS.length && (await events.groups()).every(({ lag }) => lag === 0);
    while (!(await isOver()) && world.nowMs < FINISHED_BY_MS) await sleep(env, 500);
    const added = (await jobs.list('waiting')).jobs.map(({ data }) => data);
    for (const key of KEYS) {
      const { result, error, state } = (await runs.get(key))!;
      expect(result ?? error ?? state, `the result of run ${key}`).toEqual(EXPECTED);
      const own = added.filter((data) => data.startsWith(`${key} `));
      expect(own, `the jobs of key ${key}`).toEqual(SCRIPT.map((body) => `${key} ${body}`));
    }
  };
  try {
    await world.settle(server.call(drive), 2 * FINISHED_BY_MS);
  } catch (cause) {
    throw new Error(`runWithCrashes(${seed}n): ${(cause as Error).message}`, { cause });
  }
  return crashes;
}
