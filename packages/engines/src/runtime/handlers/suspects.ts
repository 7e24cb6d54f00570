/**
 * A crash interrupts all work in a process, and all of it resumes together. Healthy work would therefore use up its
 * attempts along with the culprit. Two rules prevent that, whatever the feature:
 *
 * - Work that was running during two crashes is a suspect, and a process runs one suspect at a time.
 * - The attempt after which a suspect would be given up is isolated. The process starts no other background work, and
 *   lets the running work end first. A crash during that attempt is therefore the suspect's own.
 */

import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { SUSPECT_CRASHES } from '../../ports/queue-store.ts';
import type { EngineEnv } from '../async/time.ts';
import { stateOf } from '../process/shared-state.ts';
import { Isolation } from './isolation.ts';

/**
 * Unless a suspect is isolated, the next one starts anyway after this many times its `ttlMs`. It may be a healthy job
 * that runs for long, and another crash does it no harm.
 */
const TURN_TTLS = 3;
/**
 * The same limit for an isolated suspect, which may be waiting for the next one. Each further crash makes it four times
 * as long, up to an hour.
 */
const TURN_MS = 60_000;
const TURN_MAX_MS = 3_600_000;

/** The right to run a suspect in isolation. Dispose of it when the outcome of the attempt is stored. */
export interface IsolatedTurn extends Disposable {
  readonly isolation: Isolation;
}

/** An attempt that is not isolated. Every job has one, and V8 creates a literal with a computed key more slowly. */
class Running implements Disposable {
  #onEnd: (() => void) | undefined;
  readonly #turn: Disposable | undefined;

  constructor(onEnd: () => void, turn: Disposable | undefined) {
    this.#onEnd = onEnd;
    this.#turn = turn;
  }

  [Symbol.dispose](): void {
    const onEnd = this.#onEnd;
    this.#onEnd = undefined;
    onEnd?.();
    this.#turn?.[Symbol.dispose]();
  }
}

export class Suspects {
  readonly #env: EngineEnv;
  /** The callers that have been refused. Each is called once, when it may try again. */
  readonly #waitingSuspects = new Set<() => void>();
  readonly #waitingWork = new Set<() => void>();
  /** The turn of the suspect that is running. */
  #turn: Disposable | undefined;
  #isolation: Isolation | undefined;
  /** The number of attempts that are running, apart from isolated ones. */
  #running = 0;

  /** All coordinators of a process have the same `env`, and so the same instance. */
  static of(env: EngineEnv): Suspects {
    return stateOf(env, Suspects, () => new Suspects(env));
  }

  private constructor(env: EngineEnv) {
    this.#env = env;
  }

  /** Whether another suspect may start. */
  get isFree(): boolean {
    return this.#turn === undefined;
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
    const turn = isSuspect ? this.#takeTurn(TURN_TTLS * ttlMs) : undefined;
    this.#running++;
    return new Running(this.#onEnd, turn);
  }

  readonly #onEnd = (): void => {
    if (--this.#running === 0) this.#isolation?.becameQuiet();
  };

  /**
   * Admits an attempt that must be isolated. It may start when the result's `isolation` is ready.
   *
   * @param round The number of its earlier isolations that were too short.
   * @param onRetry Called later if the result is undefined.
   */
  tryIsolate(crashes: number, round: number, onRetry: () => void): IsolatedTurn | undefined {
    if (!this.isFree) return void this.#waitingSuspects.add(onRetry);
    this.#isolation ??= new Isolation(this.#env, round, () => this.#endIsolation());
    const isolation = this.#isolation;
    if (this.#running === 0) isolation.becameQuiet();
    const turnMs = Math.min(TURN_MS * 4 ** (crashes - SUSPECT_CRASHES), TURN_MAX_MS);
    return Object.assign(this.#takeTurn(turnMs), { isolation });
  }

  /**
   * Waits until an attempt may start, and isolates it if it is a suspect. Call it before the attempt is recorded, or a
   * crash during the wait would count against it. Resolves with undefined as soon as a signal aborts.
   */
  enter(crashes: number, ...signals: readonly AbortSignal[]): Promise<Disposable | undefined> {
    const { promise, resolve } = Promise.withResolvers<Disposable | undefined>();
    let turn: IsolatedTurn | undefined;
    const leave = (entered?: Disposable): void => {
      for (const signal of signals) offAbort(signal, listener);
      resolve(entered);
    };
    const listener = {
      handleEvent: (): void => {
        this.#waitingSuspects.delete(admit);
        this.#waitingWork.delete(admit);
        turn?.[Symbol.dispose]();
        leave();
      },
    };
    const admit = (): void => {
      if (crashes < SUSPECT_CRASHES) {
        const entered = this.tryEnter(crashes, 0, admit);
        if (entered !== undefined) leave(entered);
        return;
      }
      turn = this.tryIsolate(crashes, 0, admit);
      void turn?.isolation.ready.then(() => leave(turn));
    };
    if (signals.some(({ aborted }) => aborted)) return Promise.resolve(undefined);
    for (const signal of signals) onAbort(signal, listener);
    admit();
    return promise;
  }

  #takeTurn(turnMs: number): Disposable {
    const { clock, timers } = this.#env;
    const end = (): void => {
      if (this.#turn !== turn) return;
      timer[Symbol.dispose]();
      this.#turn = undefined;
      // A waiting suspect takes over the isolation, so that it need not wait for other work again.
      for (const retry of this.#waitingSuspects) {
        if (!this.isFree) return;
        this.#waitingSuspects.delete(retry);
        retry();
      }
      if (this.isFree) this.#endIsolation();
    };
    const timer = timers.at(Instant.add(clock.monotonic(), turnMs), () => {
      if (this.#isolation === undefined) end();
      else void this.#isolation.lapse().then(end);
    });
    const turn = { [Symbol.dispose]: end };
    this.#turn = turn;
    return turn;
  }

  #endIsolation(): void {
    this.#isolation?.[Symbol.dispose]();
    this.#isolation = undefined;
    const waiting = [...this.#waitingWork];
    this.#waitingWork.clear();
    for (const retry of waiting) retry();
  }
}
