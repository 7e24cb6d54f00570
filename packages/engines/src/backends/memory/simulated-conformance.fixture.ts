/**
 * Runs the conformance suite in simulation. The cases themselves stall links, drop responses and restart the server. A
 * seed adds further faults at any moment: late and reordered requests, lost responses to waiters and renewals, short
 * pauses, and clocks that jump and drift.
 */
import type { Env } from '@quorate/env';
import { type SimNode, World } from '@quorate/sim/world';
import type { EngineCase } from '../../conformance/index.ts';
import type { AcquireRequest, Backend } from '../../ports/backend.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { lostWakeups } from './lost-wakeups.fixture.ts';
import type { MemoryBackend } from './memory-engine.ts';
import { MemorySubject } from './subject.fixture.ts';

const TTL_MS = 3000;
/** The longest pause that the tests on real servers tolerate. */
const PAUSE_MAX_MS = TTL_MS / 10;
const DELAY_MAX_MS = 20;
/** The maximum clock drift under NTP, which the cases' timings allow for. */
const DRIFT_PPM = 500;
const CASE_MAX_MS = 600_000;

export interface Troubles {
  lostAnswers: number;
  pauses: number;
  wrongClocks: number;
}

/** All clients of a run have the same latency to the server. */
interface Way {
  readonly client: Env;
  readonly server: Env;
  readonly delayMaxMs: number;
}

type Dice = ReturnType<World['stream']>;
type Carry = (method: string, parameters: readonly unknown[], call: () => Promise<unknown>) => Promise<unknown>;

/** Rejects with the seed if the case fails. Counts the injected faults in `troubles`. */
export async function runTroubled(each: EngineCase, seed: bigint, troubles: Troubles): Promise<void> {
  const world = new World({ seed });
  const dice = world.stream(`troubles of ${each.name}`);
  const [server, node] = [world.node('server'), world.node('application')];
  for (const one of [server, node]) one.start(() => {});
  await world.run({ forMs: 1 });
  disturb(world, node, dice, troubles);
  const run = (env: Env): Promise<void> => {
    const hasHints = dice.below(2) === 0;
    const way = { client: env, server: server.env, delayMaxMs: 1 + dice.below(DELAY_MAX_MS) };
    const seen = (engine: MemoryBackend): Backend => carried(engine, carrier(way, dice, troubles), hasHints);
    return each.run(new MemorySubject(env, seen, { server: server.env, ttlMs: TTL_MS }));
  };
  try {
    await world.settle(node.call(run), CASE_MAX_MS);
  } catch (cause) {
    throw new Error(`seed ${seed}: ${each.name}: ${(cause as Error).message}`, { cause });
  }
}

/** Starts injecting faults, repeatedly. */
function disturb(world: World, node: SimNode, dice: Dice, troubles: Troubles, afterMs: number = dice.below(100)): void {
  world.at(world.nowMs + afterMs, 'trouble', () => {
    const kind = dice.below(4);
    if (kind === 0) node.clock.jump((dice.below(2) - 0.5) * 1e8);
    else if (kind === 1) node.clock.setDriftPpm((dice.below(3) - 1) * DRIFT_PPM);
    else node.pause(1 + dice.below(PAUSE_MAX_MS));
    troubles[kind < 2 ? 'wrongClocks' : 'pauses'] += 1;
    disturb(world, node, dice, troubles, TTL_MS / 2 + dice.below(TTL_MS));
  });
}

/** One client's link. It loses only responses that are retried transparently, and never two in a row. */
function carrier({ client, server, delayMaxMs }: Way, dice: Dice, troubles: Troubles): Carry {
  let wasLost = false;
  return async (method, [request], call) => {
    await sleep(server, 1 + dice.below(delayMaxMs));
    const [answer] = await Promise.allSettled([call()]);
    await sleep(client, 1 + dice.below(delayMaxMs));
    if (answer.status === 'rejected') throw answer.reason;
    const mayBeLost =
      method === 'acquire' ? (request as AcquireRequest).waits : method === 'renew' && answer.value === true;
    if (!mayBeLost) return answer.value;
    wasLost = !wasLost && dice.below(6) === 0;
    if (!wasLost) return answer.value;
    troubles.lostAnswers += 1;
    throw new EngineError('unavailable', 'the connection broke before the response');
  };
}

function carried(engine: MemoryBackend, carry: Carry, hasHints: boolean): Backend {
  const through = <Port extends object>(port: Port): Port =>
    new Proxy(port, {
      get(_target, name) {
        const method = Reflect.get(port, name) as unknown;
        if (typeof method !== 'function') return method;
        if (name === 'wakeups') return hasHints ? method.bind(port) : lostWakeups;
        if (name === 'released' || name === 'watch' || name === 'endings')
          return hasHints ? method.bind(port) : undefined;
        return (...parameters: unknown[]) => carry(String(name), parameters, () => method.apply(port, parameters));
      },
    });
  const { name, guarantees, leases, records, logs, meters, outboxes, queues } = engine;
  const ports = {
    name,
    guarantees,
    leases: through(leases),
    records: through(records),
    logs: through(logs),
    meters: through(meters),
    outboxes: through(outboxes),
    queues: through(queues),
    now: () => carry('now', [], () => engine.now()) as Promise<number>,
  };
  return ports;
}
