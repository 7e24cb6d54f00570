/** Wakes the steps that wait for a permit when one is free. All workflows of a coordinator share these lines. */
import type { WorkflowCallId } from '@quorate/patterns/transactions';
import { sleepUnlessAborted } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import type { LockHandle } from '../../lock/lock-handle.ts';
import type { Semaphore } from '../../semaphore/semaphore.ts';
import { type WaitingStep, WaitLine } from './wait-line.ts';

const SWEEP_MS = 100;
/** A sweep takes time in proportion to the number of steps, so each adds this much to the interval. */
const SWEEP_PER_STEP_MS = 0.01;
/** A free permit is offered to at most this many steps whose runs turn out not to be waiting. */
const WAKE_TRIES_MAX = 20;
/** A step leaves its line when that has happened this often. */
const MISSES_MAX = 3;
/** The interval between probes is this fraction of the time since a permit was last found, within these bounds. */
const PROBE_FRACTION = 0.25;
const PROBE_MIN_MS = 50;
const PROBE_MAX_MS = 2000;

export class WaitLines {
  /** By job id, the executing runs that have a refused step. `wake` returns whether that was still waiting. */
  readonly gates: Map<string, { wake(call: WorkflowCallId): boolean }> = new Map();
  readonly #lines = new Map<string, WaitLine>();
  readonly #context: Context<unknown>;
  #sweepAtMs = 0;

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  find(name: string | undefined): WaitLine | undefined {
    this.#sweep();
    return name === undefined ? undefined : this.#lines.get(name);
  }

  /** @param semaphore Set if that is what the steps of the line wait for. */
  add(name: string, step: WaitingStep, semaphore: Semaphore<unknown> | undefined): void {
    const known = this.#lines.get(name);
    const line = known ?? new WaitLine();
    this.#lines.set(name, line);
    line.add(step);
    if (known === undefined && semaphore !== undefined) void this.#watch(line, semaphore);
  }

  /** Ends the delay of the longest-waiting step. Never rejects, because the step also tries again by itself. */
  async wakeFirst(name: string): Promise<void> {
    const line = this.find(name);
    const missed: WaitingStep[] = [];
    while (missed.length < WAKE_TRIES_MAX && !this.#context.shutdown.closed.aborted) {
      const step = line?.shift();
      if (step === undefined || (await this.#wake(step))) break;
      missed.push({ ...step, misses: (step.misses ?? 0) + 1 });
    }
    // The release of a run that has just been refused may still be on its way to the store.
    for (const step of missed) if (step.misses! < MISSES_MAX) line!.add(step);
  }

  /** Returns false if the run is known not to be waiting. */
  async #wake({ store, jobId, call }: WaitingStep): Promise<boolean> {
    if (this.gates.get(jobId)?.wake(call) === true) return true;
    const due = { delayMs: 0, runAtMs: undefined };
    const wake = async (): Promise<number | undefined> => store.port.update?.(store.queue, [jobId], { due });
    return (await store.request(wake).catch(() => undefined)) !== 0;
  }

  /**
   * Finds the permits that other processes release. It cannot wait in `acquire()`, which would make this process refuse
   * the step that it has woken.
   */
  async #watch(line: WaitLine, semaphore: Semaphore<unknown>): Promise<void> {
    const { env, shutdown } = this.#context;
    for (let foundAt = env.clock.monotonic(); ;) {
      const pauseMs = PROBE_FRACTION * (env.clock.monotonic() - foundAt);
      await sleepUnlessAborted(env, Math.min(PROBE_MAX_MS, Math.max(PROBE_MIN_MS, pauseMs)), shutdown.draining);
      if (shutdown.draining.aborted || this.find(semaphore.name) !== line) return;
      const free = await countFree(semaphore, line.length);
      if (free > 0) foundAt = env.clock.monotonic();
      await Promise.all(Array.from({ length: free }, () => this.wakeFirst(semaphore.name)));
    }
  }

  #sweep(): void {
    const nowMs = this.#context.serverClock.now();
    if (nowMs < this.#sweepAtMs) return;
    let count = 0;
    for (const [name, line] of this.#lines) {
      line.sweep(nowMs);
      if (line.length === 0) this.#lines.delete(name);
      count += line.length;
    }
    this.#sweepAtMs = nowMs + SWEEP_MS + count * SWEEP_PER_STEP_MS;
  }
}

async function countFree(semaphore: Semaphore<unknown>, countMax: number): Promise<number> {
  const permits: LockHandle<unknown>[] = [];
  while (permits.length < Math.min(countMax, semaphore.size)) {
    const permit = await semaphore.tryAcquire().catch(() => undefined);
    if (permit === undefined) break;
    permits.push(permit);
  }
  await Promise.all(permits.map((permit) => permit[Symbol.asyncDispose]()));
  return permits.length;
}
