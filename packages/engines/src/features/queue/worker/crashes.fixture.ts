/** Runs a queue in simulation while its workers crash, stall and lose messages, and checks the invariants. */
import type { Env } from '@quorate/env';
import { type SimNode, World } from '@quorate/sim/world';
import { expect } from 'vitest';
import { MemoryBackend } from '../../../backends/memory/index.ts';
import { LossyLink } from '../../../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../../../coordinator.ts';
import { sleep } from '../../../runtime/async/time.ts';
import type { QueueBatchJob, QueueJob } from '../job.ts';

const TTL_MS = 1000;
const JOBS = 60;
/** This job crashes every process that runs it. */
const KILLER = 7;
const FAULTS_UNTIL_MS = 8000;

/** Returns the number of claims that expired. */
export async function runWithCrashes(seed: bigint): Promise<number> {
  const world = new World({ seed });
  const dice = world.stream('faults');
  const server = world.node('server');
  server.start(() => {});
  await world.run({ forMs: 1 });
  const backend = new MemoryBackend(server.env);
  const queue = new Coordinator<never>(backend, server.env).queue<number, number>('q');
  /** The claims that the store has granted, in order. */
  const granted: { readonly id: string; readonly key: string | undefined; readonly attempt: number }[] = [];
  const exchange = backend.queues.exchange.bind(backend.queues);
  backend.queues.exchange = async (...request) => {
    const response = await exchange(...request);
    granted.push(...response.jobs);
    return response;
  };

  const restart = (node: SimNode): void => {
    if (node.isRunning) node.crash();
    world.at(world.nowMs + 100, 'restart', () => node.isRunning || node.start((env) => work(node, env)));
  };
  const work = (node: SimNode, env: Env): void => {
    const isLost = (): boolean => world.nowMs < FAULTS_UNTIL_MS && dice.below(15) === 0;
    const link = new LossyLink(env, server, isLost, () => 1 + dice.below(20));
    const handler = async ({ data, attempt }: Pick<QueueJob<number, number>, 'data' | 'attempt'>): Promise<number> => {
      if (data === KILLER) world.at(world.nowMs, 'killer', () => restart(node));
      await sleep(env, 1 + dice.below(400));
      if (dice.below(6) === 0) throw new Error('failed');
      return attempt;
    };
    const shared = new Coordinator<never>(link.before(backend), env, undefined, { onWarning() {} });
    const batchHandler = async (jobs: readonly QueueBatchJob<number, number>[]): Promise<void> => {
      await Promise.all(jobs.map((job) => handler(job).then(job.succeed, job.fail)));
    };
    const [own, options] = [
      shared.queue<number, number>('q'),
      { ttlMs: TTL_MS, retryDelayMs: () => 50, whenPoisoned: 'skip' } as const,
    ];
    if (node === nodes[0]) own.workBatches(batchHandler, { ...options, sizeMax: 3 });
    else own.work(handler, { ...options, concurrentMax: 3 });
  };
  const nodes = ['a', 'b', 'c'].map((name) => world.node(name));
  for (const node of nodes) node.start((env) => work(node, env));
  // A job is dead-lettered after five crashes at the earliest, so three faults alone cannot dead-letter a healthy job.
  for (let fault = 0; fault < 3; fault++)
    world.at(1 + dice.below(FAULTS_UNTIL_MS / 2), 'fault', () => {
      const node = nodes[dice.below(nodes.length)]!;
      if (dice.below(2) === 0) restart(node);
      else if (node.isRunning) node.pause(2 * TTL_MS);
    });

  const check = async (env: Env): Promise<number> => {
    const keyOf = (data: number): string | undefined => (data % 5 === 0 ? undefined : `k${data % 5}`);
    const ids = await queue.addMany(Array.from({ length: JOBS }, (_, data) => ({ data, key: keyOf(data) })));
    for (let counts = await queue.counts(); counts.completed + counts.dead < JOBS; counts = await queue.counts())
      await sleep(env, 500);
    const jobs = (await Promise.all(ids.map((id) => queue.get(id)))).map((job) => job!);
    const dead = jobs.filter(({ state }) => state === 'dead');
    expect(
      dead.map(({ data }) => data),
      'the dead letters',
    ).toContain(KILLER);
    expect(
      dead.filter(({ crashes }) => crashes < 5),
      'dead letters with too few crashes',
    ).toEqual([]);
    for (const job of jobs)
      if (job.state === 'completed') expect(job.result, `the attempt that completed ${job.data}`).toBe(job.attempts);
    for (const key of ['k1', 'k2', 'k3', 'k4']) {
      const order = granted.filter((claim) => claim.key === key).map(({ id }) => ids.indexOf(id));
      expect(order, `the claims of ${key}`).toEqual(order.toSorted((a, b) => a - b));
    }
    return jobs.reduce((sum, { data, crashes }) => sum + (data === KILLER ? 0 : crashes), 0);
  };
  try {
    return await world.settle(server.call(check), 300_000);
  } catch (cause) {
    throw new Error(`runWithCrashes(${seed}n): ${(cause as Error).message}`, { cause });
  }
}
