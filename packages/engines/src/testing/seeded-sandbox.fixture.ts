/**
 * A sandbox for Quorate's own generated tests. One seed determines a run, and requests take a few milliseconds, so that
 * a crash can come between any two of them.
 */
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { Coordinator } from '../coordinator.ts';
import { sleep } from '../runtime/async/time.ts';
import { EngineError } from '../runtime/errors/engine-error.ts';
import { intercept } from '../runtime/intercept.ts';
import { partsOf, type Sandbox, sandboxOn } from './sandbox.ts';

const DELAYS_MS = [0, 0, 0, 0, 1, 1, 3, 7];

export interface SeededSandbox {
  readonly box: Sandbox<Coordinator>;
  /** Waits on the sandbox's clock, without advancing it. */
  sleep(ms: number): Promise<void>;
  /** Sets the share of requests that take effect, and then reject with the outcome `unknown`. */
  lose(rate: number): void;
}

export function seededSandbox(seed: number): SeededSandbox {
  let streams = 0;
  const random = { stream: (name: string) => new SeededStream(parseSeed(BigInt(seed)), `${name} ${streams++}`) };
  const parts = partsOf({ now: Date.UTC(2030, 0), ioMaxMs: 0 }, random);
  const { env, backend } = parts;
  const dice = random.stream('network');
  let lossRate = 0;
  const slowly = async (_method: string, _subject: unknown, send: () => Promise<unknown>): Promise<unknown> => {
    const delayMs = dice.pick(DELAYS_MS);
    if (delayMs > 0) await sleep(env, delayMs);
    const response = await send();
    if (dice.chance(lossRate)) throw new EngineError('unavailable', 'the response was lost', { outcome: 'unknown' });
    return response;
  };
  for (const port of ['queues', 'streams', 'records', 'outboxes'] as const)
    Object.assign(backend, { [port]: intercept(backend[port], slowly) });
  return {
    box: sandboxOn(parts) as Sandbox<Coordinator>,
    sleep: (ms) => sleep(env, ms),
    lose(rate) {
      lossRate = rate;
    },
  };
}
