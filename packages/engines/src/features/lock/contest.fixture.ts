/**
 * Simulates processes that compete for one lock under pauses, clock errors, lost messages and data loss in the backend.
 * Their writes under the lock form the history that is checked.
 */
import { World } from '@quorate/sim/world';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { LossyLink } from '../../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Fence } from '../../ports/backend.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const PROCESSES = ['a', 'b', 'c'];
const TTL_MS = 1000;
const TROUBLE_MS = 60_000;

export interface Contest {
  /** The token of each write, in the order in which the backend accepted them. */
  readonly written: readonly bigint[];
  /** The number of rejected writes by former holders. */
  readonly refused: number;
  /** How often a process acted with a live signal while another held the lock, except right after a pause. */
  readonly overlaps: number;
  /** The processes that acquired the lock again after the faults had ended. */
  readonly recovered: readonly string[];
}

export interface ContestOptions {
  readonly seed: bigint;
  /** Whether writes are fenced. False shows that fencing matters. */
  readonly guarded: boolean;
}

export async function contest({ seed, guarded }: ContestOptions): Promise<Contest> {
  const world = new World({ seed });
  const random = world.stream('troubles');
  const server = world.node('server');
  let engine: MemoryBackend | undefined;
  server.start((env) => {
    engine = new MemoryBackend(env);
  });
  await world.run({ forMs: 1 });
  const written: bigint[] = [];
  const counts = { refused: 0, overlaps: 0 };
  const recovered = new Set<string>();
  const pausedUntil = new Map<string, number>();
  let present = 0n;
  const isTroubled = (): boolean => world.nowMs < TROUBLE_MS;

  const append = async (fence: Fence): Promise<void> => {
    const position = BigInt(written.length);
    await engine!.logs.append('written', position, new Uint8Array(), guarded ? fence : undefined);
    written.push(fence.token);
  };

  for (const name of PROCESSES) {
    const node = world.node(name);
    node.start(async (env) => {
      const link = new LossyLink(
        env,
        server,
        () => isTroubled() && random.below(10) === 0,
        () => random.below(40),
      );
      const shared = new Coordinator(
        link.before(engine!, (token) => (present = token)),
        env,
      );
      for (;;) {
        const running = shared.lock('x', { ttlMs: TTL_MS }).run(async (held) => {
          const since = world.nowMs;
          for (let i = 0; i < 5 && !held.signal.aborted; i++) {
            await sleep(env, random.below(TTL_MS / 2));
            if (held.signal.aborted) break;
            // Timers that fell due during a pause fire in a burst, including the lease's expiry.
            if (present > held.token && world.nowMs > (pausedUntil.get(name) ?? 0) + 1) counts.overlaps += 1;
            await link.ask(() => append(held));
          }
          if (since > TROUBLE_MS + 10 * TTL_MS) recovered.add(name);
        });
        await running.catch((error: unknown) => {
          if (!(error instanceof EngineError)) throw error;
          if (error.code === 'lease-lost') counts.refused += 1;
        });
        await sleep(env, random.below(50));
      }
    });
  }
  for (let at = 0; at < TROUBLE_MS; at += 500 + random.below(1500)) {
    world.at(at, 'trouble', () => {
      const node = world.node(PROCESSES[random.below(PROCESSES.length)]!);
      const kind = random.below(10);
      if (kind < 4 && !node.isPaused) {
        const forMs = random.below(3 * TTL_MS);
        pausedUntil.set(node.name, world.nowMs + forMs);
        node.pause(forMs);
      } else if (kind < 6) node.clock.jump((random.below(2) - 0.5) * 1e8);
      else if (kind < 8) node.clock.setDriftPpm((random.below(3) - 1) * 40_000);
      else if (kind === 8) server.clock.jump((random.below(2) - 0.5) * 1e8);
      else if (seed % 2n === 0n) engine!.leases.forget();
    });
  }
  await world.run({ forMs: TROUBLE_MS + 600 * TTL_MS, until: () => recovered.size === PROCESSES.length });
  return { written, ...counts, recovered: [...recovered].sort() };
}

/** Runs one seed, and throws with the seed if an invariant is violated. */
export async function judged(seed: bigint): Promise<Contest> {
  const run = await contest({ seed, guarded: true });
  const wrong = (what: string): Error => new Error(`seed ${seed}: ${what}`);
  if (run.written.some((token, index) => token < (run.written[index - 1] ?? 0n))) throw wrong('a former holder wrote');
  if (run.recovered.length < PROCESSES.length) throw wrong(`only ${run.recovered} acquired the lock after the faults`);
  // A backend that loses its data grants the lock to another process immediately.
  if (run.overlaps > 0 && seed % 2n === 1n) throw wrong('two holders overlapped, and neither had been paused');
  return run;
}
