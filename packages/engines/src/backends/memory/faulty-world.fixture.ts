/**
 * Simulates the processes of an application on one backend. For a while they are paused, killed, given wrong clocks and
 * lose messages. Then the faults end.
 */
import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { Coordinator } from '../../coordinator.ts';
import { LossyLink } from './lossy-link.fixture.ts';
import { MemoryBackend } from './memory-engine.ts';

const PROCESSES = ['a', 'b', 'c'];

export interface TroubledOptions {
  readonly seed: bigint;
  readonly troubleMs: number;
  /** The program of each process. `nowMs` is the true time, which no real process knows. */
  readonly main: (shared: Coordinator, env: Env, name: string, nowMs: () => number) => Promise<unknown>;
  /** Whether the scenario has finished. */
  readonly until: () => boolean;
}

export interface TroubledWorld {
  readonly world: World;
  /** The backend itself, without a link. */
  readonly shared: Coordinator;
}

/** Runs until the scenario has finished, or for ten minutes after the last fault. */
export async function troubledWorld({ seed, troubleMs, main, until }: TroubledOptions): Promise<TroubledWorld> {
  const world = new World({ seed });
  const random = world.stream('troubles');
  const server = world.node('server');
  let engine: MemoryBackend | undefined;
  server.start((env) => {
    engine = new MemoryBackend(env);
  });
  await world.run({ forMs: 1 });
  const isLost = (): boolean => world.nowMs < troubleMs && random.below(12) === 0;
  for (const name of PROCESSES) {
    world.node(name).start(async (env) => {
      const link = new LossyLink(env, server, isLost, () => random.below(20));
      await main(new Coordinator(link.before(engine!), env), env, name, () => world.nowMs);
    });
  }
  for (let at = 500; at < troubleMs; at += 500 + random.below(2000)) {
    world.at(at, 'trouble', () => {
      const node = world.node(PROCESSES[random.below(PROCESSES.length)]!);
      const kind = random.below(8);
      if (kind < 4 && !node.isPaused) node.pause(random.below(4000));
      else if (kind < 6) node.restart();
      else if (kind === 6) node.clock.jump((random.below(2) - 0.5) * 1e8);
      else node.clock.setDriftPpm((random.below(3) - 1) * 40_000);
    });
  }
  await world.run({ forMs: troubleMs + 600_000, until: () => world.nowMs >= troubleMs && until() });
  return { world, shared: new Coordinator(engine!, server.env) };
}
