/**
 * Sends signals with `startWith` in simulation, while senders and workers crash, and requests are lost or delayed. Each
 * run takes a few signals and ends, so that the senders keep racing with the end of a run and with each other.
 */
import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect } from 'vitest';
import { MemoryBackend } from '../../../backends/memory/index.ts';
import { LossyLink } from '../../../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../../../coordinator.ts';
import { sleep } from '../../../runtime/async/time.ts';
import type { WorkflowScope } from '../definition/scope.ts';

const TTL_MS = 600;
const FAULTS_UNTIL_MS = 6000;
const SIGNALS_PER_SENDER = 12;
/** Fewer than the five that make a run stuck. */
const WORKER_CRASHES = 3;

/** Rejects if a signal was lost or taken twice. Returns how often the interesting events have happened. */
export async function sendWithCrashes(seed: bigint): Promise<Record<'runs' | 'failures' | 'resends', number>> {
  const world = new World({ seed });
  const dice = world.stream('faults');
  const server = world.node('server');
  server.start(() => {});
  await world.run({ forMs: 1 });
  const backend = new MemoryBackend(server.env);
  const isFaulty = (odds: number): boolean => world.nowMs < FAULTS_UNTIL_MS && dice.below(odds) === 0;
  /** By the key of a run's step, the signals that the run has taken. */
  const taken = new Map<string, Set<string>>();
  const seen = { runs: 0, failures: 0, resends: 0 };

  const open = (env: Env) => {
    const delayMs = (): number => (isFaulty(40) ? TTL_MS + dice.below(TTL_MS) : 1 + dice.below(20));
    const link = new LossyLink(env, server, () => isFaulty(30), delayMs);
    const shared = new Coordinator<never>(link.before(backend), env, undefined, { onWarning() {} });
    const compensate = () => sleep(env, 150);
    return shared.workflow('digests', async (wf: WorkflowScope) => {
      const items = [await wf.receive<string>('item'), await wf.receive<string>('item', { timeoutMs: 50 })];
      const record = ({ key }: { key: string }): void =>
        void taken.set(key, (taken.get(key) ?? new Set()).add(items.join(' ').trim()));
      await wf.step('send', record, { compensate });
      if (wf.random() > 0.2) return;
      seen.failures++;
      throw new Error('failed');
    });
  };

  const sent: string[] = [];
  let sendersDone = 0;
  const senderOf = (name: string) => {
    let [next, attempts] = [0, 0];
    return async (env: Env): Promise<void> => {
      const digests = open(env);
      while (next < SIGNALS_PER_SENDER) {
        const item = `${name}${next}`;
        if (attempts++ > 0) seen.resends++;
        if (
          await digests.signal('user', 'item', item, { startWith: null, dedupeKey: item }).then(
            () => false,
            () => true,
          )
        )
          continue;
        [next, attempts] = [next + 1, 0];
        sent.push(item);
        if (next === SIGNALS_PER_SENDER) sendersDone++;
        await sleep(env, dice.below(900));
      }
    };
  };
  const work = (env: Env): void => void open(env).work({ ttlMs: TTL_MS, pollMs: 100 });
  const programs = { a: work, b: work, x: senderOf('x'), y: senderOf('y') };
  for (const [name, program] of Object.entries(programs)) {
    const node = world.node(name);
    const start = (): void => node.start((env) => void program(env));
    start();
    for (let count = program === work ? (WORKER_CRASHES + Number(name === 'a')) >> 1 : 6; count > 0; count--)
      world.at(2 + dice.below(FAULTS_UNTIL_MS), 'crash', () => {
        if (node.isRunning) node.crash();
        world.at(world.nowMs + 50, 'restart', () => node.isRunning || start());
      });
  }

  const listed = await world.settle(
    server.call(async (env) => {
      const runs = new Coordinator<never>(backend, env).admin.workflow('digests');
      // An operator gives up each failed run, while signals keep arriving.
      const giveUp = async (): Promise<boolean> => (await runs.get('user'))?.state === 'failed' && runs.cancel('user');
      while (sendersDone < 2 || world.nowMs < 2 * FAULTS_UNTIL_MS) await sleep(env, 300).then(giveUp);
      do await runs.result('user').catch(() => {});
      while (await giveUp());
      const { state, signals } = (await runs.get('user'))!;
      expect(['failed', 'completed'], `seed ${seed}`).toContain(state);
      return signals;
    }),
    300_000,
  );
  const received = [...taken.values()].flatMap((histories) => [...histories].flatMap((each) => each.split(' ')));
  expect({ received: received.toSorted(), listed }, `seed ${seed}`).toEqual({ received: sent.sort(), listed: [] });
  for (const name of ['x', 'y']) {
    const numbers = received.filter((item) => item.startsWith(name)).map((item) => Number(item.slice(1)));
    expect(numbers, `seed ${seed}: the order of sender ${name}`).toEqual(numbers.toSorted((a, b) => a - b));
  }
  return { ...seen, runs: taken.size };
}
