import type { Env } from '@quorate/env';
import { type ByteReader, BytesError, Instant } from '@quorate/patterns/base';
import { type CoreError, isLeaderError, type Outcome } from '../../../protocol/errors.ts';
import type { CallOptions } from '../../../protocol/statuses.ts';
import { Waiter, type WaitingList } from '../../../protocol/waiting-list.ts';
import { type LeaderRpc, malformedAnswer } from './leader-rpc.ts';

/** Delay between attempts while the leader is unknown or unreachable. */
const RETRY_MS = 50;
/** After this long without a leader the call fails, so that the client still has time to try another server. */
const LEADER_WAIT_MS = 2000;
export const DEFAULT_TIMEOUT_MS = 5000;

interface LeaderCall<T> {
  /** Names the call in error messages. */
  readonly what: string;
  readonly question: number;
  readonly body: Uint8Array;
  readonly decode: (answer: ByteReader) => T;
  /**
   * The outcome to report if it is unknown whether the leader received the call. `not-applied` for a read-only call,
   * which may be retried.
   */
  readonly inDoubt: Outcome;
}

/** Sends calls to the leader, and retries them for a limited time where that is safe. */
export class LeaderCalls {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #waiting: WaitingList;
  readonly #line: LeaderRpc;

  constructor(env: Pick<Env, 'clock' | 'timers'>, waiting: WaitingList, line: LeaderRpc) {
    this.#env = env;
    this.#waiting = waiting;
    this.#line = line;
  }

  call<T>(call: LeaderCall<T>, options: CallOptions | undefined): Promise<T> {
    const waiter = new Waiter<T>(call.what);
    const refused = this.#waiting.enter(waiter, options, DEFAULT_TIMEOUT_MS);
    if (refused !== undefined) return Promise.reject(refused);
    this.#attempt(call, waiter, Instant.add(this.#env.clock.monotonic(), LEADER_WAIT_MS));
    return waiter.promise;
  }

  #attempt<T>(call: LeaderCall<T>, waiter: Waiter<T>, giveUpAt: Instant): void {
    if (waiter.settled) return;
    const leftMs = Math.max(1, waiter.deadline - this.#env.clock.monotonic());
    waiter.outcome = call.inDoubt;
    this.#line.ask(call.question, call.body, leftMs, (error, answer) => {
      if (answer !== undefined) this.#answered(call, waiter, answer);
      else this.#failed(call, waiter, error!, giveUpAt);
    });
  }

  #answered<T>(call: LeaderCall<T>, waiter: Waiter<T>, answer: ByteReader): void {
    let value: T;
    try {
      value = call.decode(answer);
    } catch (error) {
      if (!(error instanceof BytesError)) throw error;
      return waiter.reject(malformedAnswer(error.message));
    }
    waiter.resolve(value);
  }

  #failed<T>(call: LeaderCall<T>, waiter: Waiter<T>, error: CoreError, giveUpAt: Instant): void {
    const certain = error.outcome === 'not-applied' || call.inDoubt === 'not-applied';
    if (!certain || !isLeaderError(error)) return waiter.reject(error);
    waiter.outcome = 'not-applied';
    const next = Instant.add(this.#env.clock.monotonic(), RETRY_MS);
    if (next > giveUpAt) return waiter.reject(error);
    this.#env.timers.at(next, () => this.#attempt(call, waiter, giveUpAt));
  }
}
