/**
 * Tests resilience policies in two phases. In the fault phase, the service responds late, fails or hangs, callers
 * abort, the event loop blocks for up to ten seconds, and the clock is set back. In the recovery phase, the service is
 * healthy and a call must succeed.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Operation } from '@quorate/patterns/resilience';
import { SimulatedProcess, settled } from './simulated-process.ts';
import type { Trial } from './trial.ts';

type Random = (bound: number) => number;

/** One request as received by the service. */
export interface Attempt {
  readonly at: number;
  /** When the response arrives, even if the process is too busy to handle it then. */
  answersAt: number;
  /** When the process handled the response. */
  endedAt: number | undefined;
  /** Undefined for a success. */
  error: unknown;
}

export interface Call {
  readonly madeAt: number;
  /** The process's total blocked time when the call was made. */
  readonly busyMsBefore: number;
  readonly attempts: Attempt[];
  readonly caller: AbortController;
  settledAt: number | undefined;
  /** The error that the caller received, or undefined on success. */
  error: unknown;
  value: unknown;
}

export interface PolicyRun {
  run(operation: Operation<unknown>, options: { readonly signal: AbortSignal }): Promise<unknown>;
  /** Called when the call's latest attempt reaches the service. Returns a description of any violation. */
  onSent?(call: Call, now: number, calls: readonly Call[]): string | undefined;
  /** Called when the call settles. Returns a description of any violation. */
  onSettled?(call: Call, now: number): string | undefined;
  /** Checks invariants between events. Returns a description of any violation. */
  broken?(now: number): string | undefined;
  /** How long calls may still fail after the faults end. Default: 0. */
  readonly recoversMs?: number;
  /** The maximum duration of a call after recovery. Default: 20 ms. */
  readonly callMs?: number;
  /** The `retryAfterMs` values that a failing service may return. Default: 300 ms and one month. */
  readonly retryAfterChoicesMs?: readonly number[];
  /** Whether hung requests stay unanswered. By default, they complete when the faults end. */
  readonly hangsForever?: boolean;
}

const MOVES = 25;
const BUSY_MAX_MS = 10_000;
const MONTH_MS = 30 * 24 * 3_600_000;
/** How long a caller waits during the recovery phase before aborting. */
const CALLER_TIMEOUT_MS = 1_000;

export const policyTrial =
  (open: (time: SimulatedProcess, random: Random) => PolicyRun): Trial =>
  (random) =>
    new PolicyTrial(open, random).run();

/** The call whose async context is active. */
const current = new AsyncLocalStorage<Call>();

class PolicyTrial {
  readonly #process = new SimulatedProcess();
  readonly #random: Random;
  readonly #policy: PolicyRun;
  readonly #calls: Call[] = [];
  #hanging: (() => void)[] = [];
  #isRecovering = false;
  #broken: string | undefined;

  constructor(open: (time: SimulatedProcess, random: Random) => PolicyRun, random: Random) {
    this.#random = random;
    this.#policy = open(this.#process, random);
  }

  async run(): Promise<string | undefined> {
    for (let i = 0; i < MOVES && this.#broken === undefined; i++) await this.#injectFault();
    this.#isRecovering = true;
    if (this.#policy.hangsForever !== true) for (const answer of this.#hanging) this.#process.arrive(1, answer);
    this.#process.flushArrivals();
    // Either let the pending calls finish, or abort them all.
    if (this.#policy.hangsForever !== true && this.#random(2) === 0)
      await this.#until(() => this.#calls.every(({ settledAt }) => settledAt !== undefined), 3 * MONTH_MS);
    else for (const { caller } of this.#calls) caller.abort();
    await this.#pass(20);
    const pending = this.#calls.filter(({ settledAt }) => settledAt === undefined).length;
    if (pending > 0) this.#broken ??= `${pending} calls are still pending after the faults ended`;
    const failed = this.#broken === undefined ? await this.#recover() : undefined;
    return this.#broken ?? failed;
  }

  async #recover(): Promise<string | undefined> {
    const { recoversMs = 0, callMs = 20 } = this.#policy;
    const end = this.#process.now + recoversMs;
    while (this.#process.now < end && this.#broken === undefined) {
      const call = this.#call();
      await this.#until(() => call.settledAt !== undefined, CALLER_TIMEOUT_MS);
      call.caller.abort();
      await this.#pass(recoversMs / 20);
    }
    const last = this.#call();
    await this.#until(() => last.settledAt !== undefined, callMs);
    if (last.settledAt === undefined) return `after recovery, a call is still pending after ${callMs} ms`;
    return last.error === undefined ? undefined : `after recovery, a call failed with ${last.error}`;
  }

  async #injectFault(): Promise<void> {
    const process = this.#process;
    switch (this.#random(12)) {
      case 0:
        process.block(this.#random(BUSY_MAX_MS));
        // Let the event loop run again after the blocking work.
        await this.#pass(100);
        break;
      case 1: {
        const call = this.#calls[this.#random(this.#calls.length)];
        call?.caller.abort();
        await settled();
        if (call !== undefined && call.settledAt === undefined)
          this.#broken ??= 'an aborted call did not settle immediately';
        break;
      }
      case 2:
        if (this.#random(4) === 0) process.setClockBack(this.#random(BUSY_MAX_MS));
        break;
      case 3:
        await this.#pass(this.#random(2_000));
        break;
      case 4:
      case 5:
      case 6:
        await process.advance(process.now + this.#random(100));
        break;
      default:
        this.#call();
        await settled();
    }
    this.#broken ??= this.#policy.broken?.(process.now);
  }

  #pass(ms: number): Promise<void> {
    return this.#until(() => false, ms);
  }

  async #until(isDone: () => boolean, ms: number): Promise<void> {
    const end = this.#process.now + ms;
    await settled();
    while (!isDone() && this.#broken === undefined && this.#process.next <= end) {
      await this.#process.advance(end);
      this.#broken ??= this.#policy.broken?.(this.#process.now);
    }
    if (!isDone()) this.#process.now = Math.max(this.#process.now, end);
  }

  #call(): Call {
    const call: Call = {
      madeAt: this.#process.now,
      busyMsBefore: this.#process.busyMs,
      attempts: [],
      caller: new AbortController(),
      settledAt: undefined,
      error: undefined,
      value: undefined,
    };
    this.#calls.push(call);
    const settle = (value: unknown, error: unknown): void => {
      call.settledAt = this.#process.now;
      call.value = value;
      call.error = error;
      this.#broken ??= this.#policy.onSettled?.(call, this.#process.now);
    };
    const { signal } = call.caller;
    current.run(call, () => {
      this.#policy
        .run(() => this.#serve(call), { signal })
        .then(
          (value) => settle(value, undefined),
          (error) => settle(undefined, error ?? 'nothing'),
        );
    });
    return call;
  }

  /** Simulates the service's handling of one request. */
  #serve(call: Call): unknown {
    const { now } = this.#process;
    const attempt: Attempt = { at: now, answersAt: Number.POSITIVE_INFINITY, endedAt: undefined, error: undefined };
    call.attempts.push(attempt);
    if (call.caller.signal.aborted) this.#broken ??= 'a request was sent for an aborted call';
    if (current.getStore() !== call) this.#broken ??= 'a request was sent in the async context of another call';
    this.#broken ??= this.#policy.onSent?.(call, now, this.#calls);
    if (this.#isRecovering) return this.#answer(attempt, this.#random(10), undefined);
    const error = this.#random(2) === 0 ? undefined : this.#failure();
    switch (this.#random(8)) {
      case 0:
        attempt.endedAt = now;
        attempt.error = error;
        if (error !== undefined) throw error;
        return now;
      case 1:
        return new Promise((resolve) => {
          this.#hanging.push(() => {
            attempt.endedAt = this.#process.now;
            resolve(this.#process.now);
          });
        });
      case 2:
        return this.#answer(attempt, this.#random(BUSY_MAX_MS), error);
      case 3: {
        // A callable thenable, like the proxies of some RPC libraries.
        const answer = this.#answer(attempt, this.#random(200), error);
        return Object.assign(() => {}, { then: answer.then.bind(answer) });
      }
      default:
        return this.#answer(attempt, this.#random(200), error);
    }
  }

  #answer(attempt: Attempt, delayMs: number, error: unknown): Promise<number> {
    attempt.answersAt = this.#process.now + delayMs;
    return new Promise((resolve, reject) => {
      this.#process.arrive(delayMs, () => {
        attempt.endedAt = this.#process.now;
        attempt.error = error;
        if (error === undefined) resolve(this.#process.now);
        else reject(error);
      });
    });
  }

  #failure(): Error {
    const { retryAfterChoicesMs = [300, MONTH_MS] } = this.#policy;
    const retryAfterMs = retryAfterChoicesMs[this.#random(5)];
    return Object.assign(new Error('503'), retryAfterMs === undefined ? {} : { retryAfterMs });
  }
}
