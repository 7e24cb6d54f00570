/**
 * Simulates instances that share one job while they are paused, killed and restarted, lose requests and responses, and
 * have clocks that are hours off. Returns what they did.
 */
import { World } from '@quorate/sim/world';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { LossyLink } from '../../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { JobRun } from './history.ts';
import type { JobOptions } from './job.ts';

const INSTANCES = ['a', 'b', 'c'];
const HOUR_MS = 3_600_000;
export const EVERY_MS = 10_000;
const TROUBLE_MS = 200_000;

export interface Shift {
  /** How often the run of each scheduled time started, and how often it completed. */
  readonly begun: ReadonlyMap<number, number>;
  readonly done: ReadonlyMap<number, number>;
  /** The most that any run started early, and late. */
  readonly earlyMs: number;
  readonly lateMs: number;
  readonly history: readonly JobRun[];
  /** The errors passed to `onError`, other than those of the handler. */
  readonly complaints: readonly string[];
  /** All scheduled times from the first run to the last. */
  readonly times: readonly number[];
}

export interface ShiftOptions extends Pick<JobOptions, 'missed' | 'attemptsMax'> {
  readonly seed: bigint;
  readonly isTroubled: boolean;
  /** Decides how a run ends. By default it succeeds after up to 3 seconds. */
  readonly work?: (attempt: number) => void;
}

export async function simulateJob({ seed, isTroubled, work, ...options }: ShiftOptions): Promise<Shift> {
  const world = new World({ seed });
  const random = world.stream('troubles');
  const server = world.node('server');
  let engine: MemoryBackend | undefined;
  server.start((env) => {
    engine = new MemoryBackend(env);
  });
  await world.run({ forMs: 1 });
  const begun = new Map<number, number>();
  const done = new Map<number, number>();
  const count = (counts: Map<number, number>, at: number): void => void counts.set(at, (counts.get(at) ?? 0) + 1);
  let [earlyMs, lateMs] = [0, 0];
  const complaints: string[] = [];
  const onError = (error: unknown, run?: JobRun): void => {
    if (run === undefined) complaints.push(String(error));
  };
  const troubled = (): boolean => isTroubled && world.nowMs < TROUBLE_MS;

  for (const [i, name] of INSTANCES.entries()) {
    const node = world.node(name);
    node.clock.jump((i - 1) * 5 * HOUR_MS);
    node.start(async (env) => {
      const link = new LossyLink(
        env,
        server,
        () => troubled() && random.below(20) === 0,
        () => random.below(20),
      );
      const shared = new Coordinator(link.before(engine!), env);
      const rules = {
        everyMs: EVERY_MS,
        ttlMs: 2000,
        retryDelayMs: (failures: number) => 250 * 2 ** failures,
        onError,
        ...options,
      };
      await shared.cron('report', rules, async ({ scheduledAt, attempt }) => {
        const at = scheduledAt.getTime();
        const now = server.env.clock.wall();
        earlyMs = Math.max(earlyMs, at - now);
        lateMs = Math.max(lateMs, now - at);
        count(begun, at);
        await sleep(env, random.below(3000));
        work?.(attempt);
        count(done, at);
      });
      return shared;
    });
  }
  for (let at = 0; isTroubled && at < TROUBLE_MS; at += 500 + random.below(3000)) {
    world.at(at, 'trouble', () => {
      const node = world.node(INSTANCES[random.below(INSTANCES.length)]!);
      const kind = random.below(10);
      if (kind < 4) node.restart();
      else if (kind < 8 && !node.isPaused) node.pause(random.below(8000));
      else node.clock.jump((random.below(3) - 1) * 9 * HOUR_MS);
    });
  }
  await world.run({ forMs: TROUBLE_MS + 10 * EVERY_MS });
  const [status] = await new Coordinator(engine!, server.env).cronJobs();
  const [first = 0, last = 0] = [Math.min(...begun.keys()), Math.max(...begun.keys())];
  const times = Array.from({ length: (last - first) / EVERY_MS + 1 }, (_, i) => first + i * EVERY_MS);
  return { begun, done, earlyMs, lateMs, history: status!.runs, complaints, times };
}
