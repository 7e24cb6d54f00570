/** Deliveries, steps, jobs and what is done under locks are begun by the dozen. Were they to compute one after the other in one turn of the event loop, no lease would be renewed meanwhile. */
import { soon } from './next-iteration.ts';
import { isOfProcess } from './signals.ts';
import type { EngineEnv } from '../async/time.ts';

const TURN_MAX_MS = 20;
/** After work that has computed, of its time: one turn is too little for renewals that wait for a pool, or connect first. */
const REST_PART = 0.1;
const REST_MAX_MS = 200;

/** There is one event loop, whatever the number of engines. */
let turnedAt = 0;
let restUntil = 0;
let turn: Promise<void> | undefined;
/** What calls have computed since the last turn. Only for that do they wait: they have a lock that others may want. */
let callsMs = 0;
/** In every other turn. Else a delivery that takes a lock would wait behind all that have not begun, while its time runs. */
let areCallsFirst = false;
/** And for as long as the other line has computed. */
let callsFirstUntil = 0;

/** The signal of a lease is only made when it is read. */
type Abortable = { readonly signal?: AbortSignal | undefined } | undefined;

/** Fake timers leave it alone; the test of a health route may replace it later. */
const uptime = globalThis.process?.uptime?.bind(process);
const realMs = (): number => uptime() * 1000;

/**
 * Calls `work` at once, or after timers and sockets have had a turn. `caller`: for a call of the application, what ends its wait.
 * In a simulation work takes no time, and `memory()` must keep step with fake timers.
 */
export function withBreath<T>(
  env: EngineEnv,
  engine: string,
  work: () => Promise<T>,
  ...caller: readonly Abortable[]
): Promise<T> {
  const isReal = engine !== 'memory' && isOfProcess(env) && typeof MessageChannel === 'function';
  if (!isReal) return work();
  const isCall = caller.length > 0;
  return (isCall ? callsMs > TURN_MAX_MS : isDue()) ? later(work, caller) : timed(work, isCall);
}

const isDue = (): boolean => realMs() - turnedAt > TURN_MAX_MS;

async function later<T>(work: () => Promise<T>, caller: readonly Abortable[]): Promise<T> {
  const isCall = caller.length > 0;
  do {
    turn ??= nextTurn();
    await turn;
    // All wake together: this lets the other line go first.
    if (isCall !== areCallsFirst) await undefined;
    for (const each of caller) each?.signal?.throwIfAborted();
  } while (isDue());
  return timed(work, isCall);
}

function timed<T>(work: () => T, isCall: boolean): T {
  const since = realMs();
  const result = work();
  const tookMs = realMs() - since;
  if (isCall) callsMs += tookMs;
  else callsFirstUntil = realMs() + tookMs;
  if (tookMs > TURN_MAX_MS) restUntil = realMs() + Math.min(tookMs * REST_PART, REST_MAX_MS);
  return result;
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    const look = (): void => {
      if (realMs() < restUntil) return soon(look);
      [turnedAt, turn, callsMs] = [realMs(), undefined, 0];
      areCallsFirst = !areCallsFirst || turnedAt < callsFirstUntil;
      resolve();
    };
    soon(look);
  });
}
