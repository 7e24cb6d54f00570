/** Deliveries, steps, jobs and what is done under locks are begun by the dozen. Were they to compute one after the other in one turn of the event loop, no lease would be renewed meanwhile. */
import { isOfProcess } from './termination.ts';
import type { EngineEnv } from './world.ts';

const TURN_MAX_MS = 20;
/** After work that has computed, of its time: one turn is too little for renewals that wait for a pool, or connect first. */
const REST_PART = 0.1;
const REST_MAX_MS = 200;

/** There is one event loop, whatever the number of engines. */
let turnedAt = 0;
let restUntil = 0;
let turn: Promise<void> | undefined;

/** Fake timers leave it alone; the test of a health route may replace it later. */
const uptime = globalThis.process?.uptime?.bind(process);
const realMs = (): number => uptime() * 1000;

/**
 * Calls `work` at once, or after timers and sockets have had a turn, unless the signal of its `lease`, which is only made when it is read, aborts meanwhile.
 * In a simulation work takes no time, and `memory()` must keep step with fake timers.
 */
export function withBreath<T>(
  env: EngineEnv,
  engine: string,
  work: () => Promise<T>,
  lease?: { readonly signal: AbortSignal },
): Promise<T> {
  const isReal = engine !== 'memory' && isOfProcess(env) && typeof MessageChannel === 'function';
  if (!isReal) return work();
  return isDue() ? later(work, lease?.signal) : timed(work);
}

const isDue = (): boolean => realMs() - turnedAt > TURN_MAX_MS;

async function later<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  const wasAborted = signal?.aborted;
  do {
    turn ??= nextTurn();
    await turn;
    if (!wasAborted) signal?.throwIfAborted();
  } while (isDue());
  return timed(work);
}

function timed<T>(work: () => T): T {
  const since = realMs();
  const result = work();
  const tookMs = realMs() - since;
  if (tookMs > TURN_MAX_MS) restUntil = realMs() + Math.min(tookMs * REST_PART, REST_MAX_MS);
  return result;
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    const look = (): void => {
      if (realMs() < restUntil) return void soon(look);
      [turnedAt, turn] = [realMs(), undefined];
      resolve();
    };
    soon(look);
  });
}

/** Bun hears many messages before it looks at its timers. Of its two other ways, a test may have faked one. */
function soon(call: () => void): void {
  const { Bun } = globalThis as { Bun?: { sleep(ms: number): Promise<void> } };
  if (Bun === undefined) byMessage(call);
  else void Promise.race([Bun.sleep(1), new Promise(setImmediate)]).then(call);
}

function byMessage(call: () => void): void {
  const { port1, port2 } = new MessageChannel();
  port1.addEventListener('message', () => {
    port1.close();
    call();
  });
  port1.start();
  port2.postMessage(undefined);
}
