/** SIGTERM in a program that has no handler for it: holders get a moment to stop and give back, and then it ends by the signal. See docs/decisions/0013. */
import { Holds, type Named } from '../../features/lock/holds.ts';
import { soon } from './next-iteration.ts';
import type { EngineEnv } from '../async/time.ts';

/** Well within what supervisors wait before they kill: 10 seconds and more. */
const GRACE_MS = 2000;
/** What a shell reports of a process that SIGTERM has ended. */
const TERMINATED = 143;
const REFUSALS_AT_ONCE = 100;

/** Sends waiters away, and asks holders to stop. Gives nothing back. */
type Stop = () => void;
/** Of a place in a queue of an engine. `tells`: its waiter, for whom a holder may be waiting. Else he hears nothing, lest he exit before all places are given up. */
type GiveUp = (tells: boolean) => void;

const ofProcess = new WeakSet<EngineEnv>();
/** One for each coordinator that holds something. */
const holding = new Set<Stop>();
const queued = new Set<GiveUp>();
let state: 'unasked' | 'listening' | 'left to the program' | 'ending' | 'ended' = 'unasked';

/** What is held in `env` ends with this process: it is no simulation. */
export function bindToProcess(env: EngineEnv): void {
  if (typeof globalThis.process?.kill === 'function') ofProcess.add(env);
}

export const isOfProcess = (env: EngineEnv): boolean => ofProcess.has(env);

/**
 * To be awaited before each refusal that takes no time. A loop that asks again at once would keep holders from giving back, and timers from ending the
 * process. A test that fakes time gets its refusal, whether or not it advances that.
 */
export function brakeIn(env: EngineEnv): () => Promise<void> {
  let refusals = 0;
  return async () => {
    if (++refusals % REFUSALS_AT_ONCE !== 0 || !ofProcess.has(env)) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    await new Promise<void>((resolve) => {
      timer = setTimeout(resolve, 1);
      if (typeof MessageChannel === 'function') soon(resolve);
    });
    clearTimeout(timer);
  };
}

/** A set for what a coordinator holds. */
export function holdingsIn<T extends Named>(env: EngineEnv, stop: Stop): Holds<T> {
  return ofProcess.has(env) ? new ProcessHoldings(stop) : new Holds();
}

class ProcessHoldings<T extends Named> extends Holds<T> {
  readonly #stop: Stop;

  constructor(stop: Stop) {
    super();
    this.#stop = stop;
    // The first process of a container would else overhear the signal while it waits, and take office afterwards.
    if (process.pid === 1 && state === 'unasked') listen();
  }

  override add(held: T): this {
    super.add(held);
    holding.add(this.#stop);
    if (state === 'unasked') listen();
    else if (state === 'ending') this.#stop();
    return this;
  }

  override delete(held: T): boolean {
    const wasThere = super.delete(held);
    if (this.size === 0) holding.delete(this.#stop);
    // Within this call: the code after the last hold must not go on as if its work had been done.
    endIfClear();
    return wasThere;
  }
}

/** A place that is left behind keeps all after it waiting for a lease, and so does the turn to fill a cache. Gives what is to be called when there is none any more. */
export function whileQueued<T extends Named>(holdings: Holds<T>, giveUp: GiveUp): () => void {
  if (!(holdings instanceof ProcessHoldings)) return ignore;
  queued.add(giveUp);
  if (state === 'unasked') listen();
  else if (state === 'ending') giveUp(holding.size > 0);
  return () => {
    queued.delete(giveUp);
    endIfClear();
  };
}

function endIfClear(): void {
  if (state === 'ending' && holding.size + queued.size === 0) end();
}

/** It stays when nothing is held: Node.js drops a signal that has come and whose listener is removed before its turn. */
function listen(): void {
  state = process.listenerCount('SIGTERM') > 0 ? 'left to the program' : 'listening';
  if (state !== 'listening') return;
  process.on('SIGTERM', terminate);
  process.on('newListener', stepAside);
}

/** For good, and out of the list: some handlers end the process only when they find themselves alone there. */
function stepAside(event: string | symbol): void {
  if (event !== 'SIGTERM') return;
  state = 'left to the program';
  process.off('newListener', stepAside);
  // Once the other is in the list: when that becomes empty, Node.js stops hearing the signal.
  process.nextTick(() => process.off('SIGTERM', terminate));
}

function terminate(): void {
  if (state !== 'listening') return;
  state = 'ending';
  // It goes on listening: a signal to a whole group comes twice where npm hands it on.
  process.off('newListener', stepAside);
  if (holding.size + queued.size === 0) return end();
  // Work that is stopped rejects, in a program that never had to expect it. That must not end the process before the others have given back.
  process.on('uncaughtException', ignore).on('unhandledRejection', ignore);
  // What is held then is left to expire: its work may still run.
  setTimeout(end, GRACE_MS);
  for (const giveUp of [...queued]) giveUp(holding.size > 0);
  for (const stop of [...holding]) stop();
}

function ignore(): void {}

function end(): void {
  if (state === 'ended') return;
  state = 'ended';
  process.off('uncaughtException', ignore).off('unhandledRejection', ignore).off('SIGTERM', terminate);
  // The first process of a container is not ended by a signal that it does not handle.
  if (process.pid === 1) process.exit(TERMINATED);
  try {
    process.kill(process.pid, 'SIGTERM');
  } catch {
    // Deno may want a permission for it.
    process.exit(TERMINATED);
  }
}
