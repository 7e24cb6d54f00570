/**
 * A crash interrupts all work in a process, and all of it resumes together. Healthy work would therefore use up its
 * attempts along with the culprit. Two rules prevent that, whatever the feature:
 *
 * - Work that was running during two crashes is a suspect, and a process starts one suspect at a time.
 * - The attempt after which a suspect would be given up is isolated. The process interrupts its other background work,
 *   and starts none for a limited time. A crash during that time is therefore the suspect's own.
 */

import { after } from '@quorate/env/async';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { SUSPECT_CRASHES } from '../../ports/queue-store.ts';
import type { EngineEnv } from '../async/time.ts';
import { EngineError } from '../errors/engine-error.ts';
import { stateOf } from '../process/shared-state.ts';
import { Isolation } from './isolation.ts';

const LIMIT_TTLS = 3;
const LIMIT_MAX_MS = 30_000;
/**
 * The share of the limit after which the next suspect starts beside a new one. Short work is easily caught in two
 * crashes, and must not wait for the full time slices of long suspects.
 */
const FIRST_SLICE_SHARE = 1 / 15;
/** The share of the limit by which the claims of one crash can expire apart. */
const STRAGGLER_SHARE = 1 / 6;
/** The longest wait of a suspect for other work that has crashed before. That work may be waiting for the suspect. */
const SUSPECT_WAIT_MS = 600_000;

/** For how long a suspect with this `ttlMs` can keep other work from starting. It may be healthy, and run for hours. */
export const suspectLimitMs = (ttlMs: number | undefined): number =>
  ttlMs === undefined ? LIMIT_MAX_MS : Math.min(LIMIT_TTLS * ttlMs, LIMIT_MAX_MS);

/** The right to run a suspect in isolation. Dispose of it when the outcome of the attempt is stored. */
export interface IsolatedPermission extends Disposable {
  readonly isolation: Isolation;
}

export interface IsolationRequest {
  /** Undefined for the default. */
  readonly ttlMs: number | undefined;
  /**
   * Whether any crash during the attempt ends the work, even after the isolation has lapsed. Other suspects then go
   * first, and later ones wait until the attempt has ended.
   */
  readonly isLastChance: boolean;
  readonly signals: readonly AbortSignal[];
}

/** An attempt that is running. Every job has one, and V8 creates a literal with a computed key more slowly. */
class Running implements Disposable {
  #onEnd: (() => void) | undefined;
  readonly #timeSlice: Disposable | undefined;

  constructor(onEnd: () => void, timeSlice: Disposable | undefined) {
    this.#onEnd = onEnd;
    this.#timeSlice = timeSlice;
  }

  [Symbol.dispose](): void {
    const onEnd = this.#onEnd;
    this.#onEnd = undefined;
    onEnd?.();
    this.#timeSlice?.[Symbol.dispose]();
  }
}

export class Suspects {
  readonly #env: EngineEnv;
  /** The callers that have been refused. Each is called once, when it may try again. */
  readonly #waitingSuspects = new Set<() => void>();
  readonly #waitingWork = new Set<() => void>();
  readonly #interrupters = new Set<(reason: EngineError) => void>();
  /** The time slice of the suspect that has started last. */
  #timeSlice: Disposable | undefined;
  #isolation: Isolation | undefined;
  /** No isolation begins before this time, so that the work which the last one has held back can catch up. */
  #restsUntil: number = Number.NEGATIVE_INFINITY;
  /** When a suspect that is not on its last chance last had a time slice, or the first last chance began to wait. */
  #othersSeenAt: number = Number.NEGATIVE_INFINITY;
  /** When a last chance was last requested or ended. */
  #lastChanceAt: number = Number.NEGATIVE_INFINITY;
  /** The number of attempts that are running, and of those among them whose work has crashed before. */
  #running = 0;
  #crashed = 0;
  #isTrialOpen = false;

  /** All coordinators of a process have the same `env`, and so the same instance. */
  static of(env: EngineEnv): Suspects {
    return stateOf(env, Suspects, () => new Suspects(env));
  }

  private constructor(env: EngineEnv) {
    this.#env = env;
  }

  /** Whether another suspect may start. */
  get isFree(): boolean {
    return this.#timeSlice === undefined;
  }

  /** The number of running attempts whose work has crashed before, including isolated ones. */
  get crashedCount(): number {
    return this.#crashed;
  }

  /** Calls `interrupt` when an isolation begins. It should end the attempts that can be repeated at no cost. */
  onIsolation(interrupt: (reason: EngineError) => void): Disposable {
    this.#interrupters.add(interrupt);
    return { [Symbol.dispose]: () => void this.#interrupters.delete(interrupt) };
  }

  /**
   * Reserves the process for one job that may be blamed for crashes outside an isolation. Two of them would be blamed
   * for each other's. Returns undefined while there is another.
   */
  tryOpenTrial(): Disposable | undefined {
    if (this.#isTrialOpen) return undefined;
    this.#isTrialOpen = true;
    const close = (): void => {
      this.#isTrialOpen = false;
    };
    return new Running(close, undefined);
  }

  /**
   * Admits an attempt that is not isolated. Dispose of the result when the attempt has ended.
   *
   * @param onRetry Called later if the result is undefined.
   */
  tryEnter(crashes: number, ttlMs: number, onRetry: () => void): Disposable | undefined {
    const isSuspect = crashes >= SUSPECT_CRASHES;
    if (isSuspect && !this.isFree) return void this.#waitingSuspects.add(onRetry);
    if (this.#isolation !== undefined) {
      this.#isolation.holdBack();
      return void this.#waitingWork.add(onRetry);
    }
    if (!isSuspect) return this.#run(crashes > 0, undefined);
    const share = crashes === SUSPECT_CRASHES ? FIRST_SLICE_SHARE : 1;
    return this.#run(true, this.#beginTimeSlice(share * suspectLimitMs(ttlMs), false));
  }

  /**
   * Waits until an attempt may start, and isolates it if it is a suspect. Call it before the attempt is recorded, or a
   * crash during the wait would count against it. Resolves with undefined as soon as a signal aborts.
   */
  enter(
    crashes: number,
    ttlMs: number | undefined,
    ...signals: readonly AbortSignal[]
  ): Promise<Disposable | undefined> {
    if (crashes >= SUSPECT_CRASHES) return this.isolate({ ttlMs, isLastChance: true, signals });
    return this.#until(signals, (retry) => this.tryEnter(crashes, 0, retry));
  }

  /** Resolves when an isolated attempt may start, or with undefined as soon as a signal aborts. */
  async isolate({ ttlMs, isLastChance, signals }: IsolationRequest): Promise<IsolatedPermission | undefined> {
    const limitMs = suspectLimitMs(ttlMs);
    let held: { readonly timeSlice: Disposable; readonly isolation: Isolation } | undefined;
    if (isLastChance && this.isFree && this.#now - this.#lastChanceAt > limitMs) this.#othersSeenAt = this.#now;
    if (isLastChance) this.#lastChanceAt = this.#now;
    const admitted = await this.#until(signals, (retry, retryAt) => {
      this.#waitingSuspects.add(retry);
      if (held === undefined) {
        if (!this.isFree) return undefined;
        const yieldsUntil = isLastChance ? this.#othersSeenAt + STRAGGLER_SHARE * limitMs : this.#now;
        const startAt = Math.max(this.#restsUntil, yieldsUntil);
        if (this.#isolation === undefined && startAt > this.#now) return retryAt(startAt);
        const timeSlice = this.#beginTimeSlice(isLastChance ? SUSPECT_WAIT_MS : limitMs, isLastChance);
        held = { timeSlice, isolation: this.#isolation ?? this.#beginIsolation(limitMs) };
      }
      const { timeSlice, isolation } = held;
      return isolation.isReady ? Object.assign(this.#run(true, timeSlice), { isolation }) : undefined;
    });
    if (admitted === undefined) held?.timeSlice[Symbol.dispose]();
    return admitted;
  }

  /** Resolves when no work that has crashed before is running, or a signal aborts. Other work continues meanwhile. */
  async afterCrashedWork(...signals: readonly AbortSignal[]): Promise<void> {
    const deadline = this.#now + SUSPECT_WAIT_MS;
    await this.#until(signals, (retry, retryAt) => {
      this.#waitingSuspects.add(retry);
      return (this.#crashed === 0 && this.isFree) || this.#now >= deadline ? true : retryAt(deadline);
    });
  }

  get #now(): Instant {
    return this.#env.clock.monotonic();
  }

  /** Calls `attempt` now, and whenever it is retried, until it returns a value or a signal aborts. */
  #until<T>(
    signals: readonly AbortSignal[],
    attempt: (retry: () => void, retryAt: (at: number) => undefined) => T | undefined,
  ): Promise<T | undefined> {
    if (signals.some(({ aborted }) => aborted)) return Promise.resolve(undefined);
    const { promise, resolve } = Promise.withResolvers<T | undefined>();
    let timer: Disposable | undefined;
    const leave = (value?: T): void => {
      timer?.[Symbol.dispose]();
      this.#waitingSuspects.delete(retry);
      this.#waitingWork.delete(retry);
      for (const signal of signals) offAbort(signal, listener);
      resolve(value);
    };
    const listener = { handleEvent: () => leave() };
    const retryAt = (at: number): undefined => {
      timer?.[Symbol.dispose]();
      timer = this.#env.timers.at(Instant.add(this.#now, Math.ceil(at - this.#now)), retry);
    };
    const retry = (): void => {
      const value = attempt(retry, retryAt);
      if (value !== undefined) leave(value);
    };
    for (const signal of signals) onAbort(signal, listener);
    retry();
    return promise;
  }

  #run(hasCrashed: boolean, timeSlice: Disposable | undefined): Running {
    this.#running++;
    if (hasCrashed) this.#crashed++;
    return new Running(hasCrashed ? this.#onCrashedEnd : this.#onEnd, timeSlice);
  }

  readonly #onEnd = (): void => {
    if (--this.#running === 0) this.#isolation?.becameQuiet();
  };

  readonly #onCrashedEnd = (): void => {
    this.#crashed--;
    this.#onEnd();
    if (this.#crashed === 0 && this.isFree) this.#retrySuspects();
  };

  #beginTimeSlice(sliceMs: number, isLastChance: boolean): Disposable {
    const end = (): void => {
      if (this.#timeSlice !== timeSlice) return;
      timer[Symbol.dispose]();
      this.#timeSlice = undefined;
      if (isLastChance) this.#lastChanceAt = this.#now;
      else this.#othersSeenAt = this.#now;
      // A waiting suspect takes over the isolation, so that other work is not interrupted again.
      this.#retrySuspects();
      if (this.isFree) this.#endIsolation();
    };
    const timer = after(this.#env, sliceMs, () => {
      if (this.#isolation === undefined) end();
      else void this.#isolation.lapse().then(end);
    });
    const timeSlice = { [Symbol.dispose]: end };
    this.#timeSlice = timeSlice;
    return timeSlice;
  }

  readonly #retrySuspects = (): void => {
    for (const retry of [...this.#waitingSuspects]) if (this.#waitingSuspects.delete(retry)) retry();
  };

  #beginIsolation(limitMs: number): Isolation {
    // The suspect that begins the isolation checks `isReady` itself, and must not be called back before it has.
    let onReady = (): void => {};
    const isolation = new Isolation(
      this.#env,
      limitMs,
      () => onReady(),
      () => this.#endIsolation(),
    );
    this.#isolation = isolation;
    if (this.#running === 0) isolation.becameQuiet();
    else {
      const reason = new EngineError(
        'unavailable',
        'interrupted, because work that may be crashing this process must run alone',
      );
      for (const interrupt of this.#interrupters) interrupt(reason);
    }
    onReady = this.#retrySuspects;
    return isolation;
  }

  #endIsolation(): void {
    const isolation = this.#isolation;
    if (isolation === undefined) return;
    this.#restsUntil = this.#now + isolation.heldBackMs;
    isolation[Symbol.dispose]();
    this.#isolation = undefined;
    const waiting = [...this.#waitingWork];
    this.#waitingWork.clear();
    for (const retry of waiting) retry();
  }
}
