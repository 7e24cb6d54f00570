/** Deliveries, steps and jobs are begun by the dozen. Were they to compute one after the other in one turn of the event loop, no lease would be renewed meanwhile. */
import { isOfProcess } from './termination.ts';
import type { EngineEnv } from './world.ts';

const TURN_MAX_MS = 20;

/** There is one event loop, whatever the number of engines. */
let turnedAt = 0;
let turn: Promise<void> | undefined;

/** By nothing that an application's tests fake. */
const realMs = (): number => process.uptime() * 1000;

/** Calls `work` at once, or after timers and sockets have had a turn. In a simulation work takes no time, and `memory()` must keep step with fake timers. */
export function withBreath<T>(env: EngineEnv, engine: string, work: () => Promise<T>): Promise<T> {
  const isReal = engine !== 'memory' && isOfProcess(env) && typeof MessageChannel === 'function';
  return isReal && isDue() ? later(work) : work();
}

const isDue = (): boolean => realMs() - turnedAt > TURN_MAX_MS;

async function later<T>(work: () => Promise<T>): Promise<T> {
  do {
    turn ??= nextTurn();
    await turn;
  } while (isDue());
  return work();
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    const { port1, port2 } = new MessageChannel();
    port1.addEventListener('message', () => {
      port1.close();
      [turnedAt, turn] = [realMs(), undefined];
      resolve();
    });
    port1.start();
    port2.postMessage(undefined);
  });
}
