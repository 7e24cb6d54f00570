/** Runs a feature with fatal items in processes that also work a queue of short jobs and a queue of long ones. */
import type { Env } from '@quorate/env';
import { type SimNode, World } from '@quorate/sim/world';
import { expect } from 'vitest';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { LossyLink } from '../../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../async/time.ts';
import { type Handle, RESTART_MS, SUBJECTS, ttlMs } from './fatal-work.fixture.ts';

const MAIL_EVERY_MS = 5000;
/** A mail can be caught in two crashes, and then wait for an isolation. */
const MAIL_DELAY_TTLS = 6;
const VIDEO_EVERY_MS = 45_000;
/** New videos stop arriving then, so that the queue can drain. */
const VIDEOS_UNTIL_MS = 400_000;

export interface Setup {
  readonly workers: number;
  readonly mailMs: number;
  readonly videoMs: number;
  /** Whether healthy handlers stop when their signal aborts. */
  readonly heedsSignal: boolean;
  /** How long the fatal item runs before it ends its process. */
  readonly fatalAfterMs: number;
  /** The duration of the feature's healthy item. */
  readonly itemMs: number;
  /** The number of fatal jobs that arrive later on a queue of their own, one per minute. */
  readonly lateFatal: number;
  /** Another feature, which has one healthy item that takes as long as a video. It then replaces the videos. */
  readonly longFeature?: string;
}

export interface Report {
  readonly crashes: number;
  /** The longest time from adding a mail to its completion, apart from its own duration. */
  readonly mailDelayMs: number;
  readonly videoDelayMs: number;
}

/** Checks that exactly the fatal items are given up, and that everything else completes. `fixed` overrides the seed. */
export async function runBesideOtherQueues(name: string, seed: bigint, fixed: Partial<Setup> = {}): Promise<Report> {
  const subject = SUBJECTS[name]!;
  // The cron library reads the process's clock.
  const world = new World({ seed, guard: false });
  const dice = world.stream('setup');
  const pick = <T>(...choices: readonly T[]): T => choices[dice.below(choices.length)]!;
  const setup: Setup = {
    workers: pick(1, 1, 2),
    mailMs: pick(0, 1000),
    videoMs: pick(60_000, 180_000),
    heedsSignal: pick(true, false),
    fatalAfterMs: pick(0, 0, 30),
    itemMs: pick(0, 0, 100),
    lateFatal: 0,
    ...fixed,
  };
  const [items, fatal] = [[0, 1], dice.below(2)];
  const long = setup.longFeature === undefined ? undefined : SUBJECTS[setup.longFeature]!;
  const server = world.node('server');
  server.start(() => {});
  await world.run({ forMs: 1 });
  const backend = new MemoryBackend(server.env);
  const report = { crashes: 0, mailDelayMs: 0, videoDelayMs: 0 };
  const running = new Map<string, Env>();
  const overlaps: string[] = [];

  const start = (node: SimNode, env: Env): void => {
    const crash = (afterMs: number): Promise<never> => {
      world.at(world.nowMs + afterMs, 'crash', () => node.isRunning && node.env === env && restart(node));
      return new Promise(() => {});
    };
    const take = (ms: number, signal?: AbortSignal): Promise<void> =>
      setup.heedsSignal && signal !== undefined ? sleep(env, ms, signal) : sleep(env, ms);
    const handle: Handle = async (item, signal) => {
      if (item === fatal) await crash(setup.fatalAfterMs);
      if (setup.itemMs > 0) await take(setup.itemMs, signal);
    };
    const link = new LossyLink(
      env,
      server,
      () => false,
      () => 1 + dice.below(2),
    );
    const shared = new Coordinator<never>(link.before(backend), env, undefined, { onWarning() {} });
    shared.queue<number>('mail').work(async ({ data: addedAt, signal }) => {
      if (setup.mailMs > 0) await take(setup.mailMs, signal);
      report.mailDelayMs = Math.max(report.mailDelayMs, world.nowMs - addedAt - setup.mailMs);
    });
    shared.queue<number>('videos').work(async ({ id, data: addedAt, signal }) => {
      if (running.has(id)) overlaps.push(id);
      running.set(id, env);
      await take(setup.videoMs, signal).finally(() => running.delete(id));
      report.videoDelayMs = Math.max(report.videoDelayMs, world.nowMs - addedAt - setup.videoMs);
    });
    shared.queue('late').work(() => crash(0));
    subject.work(shared, handle, 10, items);
    long?.work(shared, () => sleep(env, setup.videoMs), 10, [0]);
  };
  const restart = (node: SimNode): void => {
    for (const [id, env] of running) if (env === node.env) running.delete(id);
    report.crashes++;
    node.crash();
    world.at(world.nowMs + RESTART_MS, 'restart', () => node.start((env) => start(node, env)));
  };

  const observe = async (env: Env): Promise<unknown> => {
    const shared = new Coordinator<never>(backend, env, undefined, { onWarning() {} });
    const queues = ['mail', 'videos', 'late'].map((each) => shared.queue<number>(each));
    const [mail, videos, late] = queues;
    await subject.submit?.(shared, items);
    await long?.submit?.(shared, [0]);
    for (let n = 0; n < setup.workers; n++) {
      const node = world.node(`worker-${n}`);
      world.at(world.nowMs, 'start', () => node.start((own) => start(node, own)));
    }
    let givenUp: readonly number[] | undefined;
    let longGivenUp: readonly number[] | undefined = long === undefined ? [] : undefined;
    for (let atMs = 0; ; atMs += MAIL_EVERY_MS) {
      if (atMs > 0) givenUp ??= await subject.givenUp(shared, items);
      if (atMs > 0) longGivenUp ??= await long!.givenUp(shared, [0]);
      const isLate = atMs > 0 && atMs <= setup.lateFatal * 60_000;
      if (isLate && atMs % 60_000 === 0) await late!.add(0);
      if (long === undefined && givenUp === undefined && atMs < VIDEOS_UNTIL_MS && atMs % VIDEO_EVERY_MS === 0)
        await videos!.add(world.nowMs);
      const counts = await Promise.all(queues.map((queue) => queue.counts()));
      const isDrained = counts.every((each) => each.waiting + each.delayed + each.running === 0);
      if (givenUp !== undefined && longGivenUp !== undefined && isDrained && !isLate)
        return { givenUp, longGivenUp, dead: counts.map(({ dead }) => dead) };
      await mail!.add(world.nowMs);
      await sleep(env, MAIL_EVERY_MS);
    }
  };
  const replay = `runBesideOtherQueues('${name}', ${seed}n, ${JSON.stringify(setup)})`;
  const ended = await world.settle(server.call(observe), 400 * ttlMs).catch((cause: unknown) => {
    throw new Error(`${replay}: ${(cause as Error).message}`, { cause });
  });
  expect({ ended, overlaps }, replay).toEqual({
    ended: { givenUp: [fatal], longGivenUp: [], dead: [0, 0, setup.lateFatal] },
    overlaps: [],
  });
  if (setup.lateFatal === 0) expect(report.mailDelayMs, replay).toBeLessThan(MAIL_DELAY_TTLS * ttlMs);
  return report;
}
