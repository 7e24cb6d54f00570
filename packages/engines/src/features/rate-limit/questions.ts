/**
 * A pool sends all that it was given, also for callers who have long gone, and renewals of locks wait behind it. So the limits of a process give it less than a second's
 * work; the rest waits here, within its own time limit, and is dropped with that. See docs/decisions/0016.
 */
import { Instant } from '@quorate/patterns/base';
import type { PoolLimits } from '../../ports/backend.ts';
import { type EngineEnv, pauseNote, withTimeout } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { Capacity } from './capacity.ts';

/** Beyond its minimum a pool is given more only as it answers: so little piles up in one that has just become slow. */
const ADMITTED_BY_ANSWER = 3;
/** So long at least an unanswered question counts as under way: the pool still has it. Not for ever, since it may be on the one connection that is silent. */
const UNDER_WAY_MS = 5000;

const ofPools = new WeakMap<PoolLimits, Questions>();

interface Waiter {
  readonly place: number;
  readonly halfTimeAt: number;
  proceed(): void;
}

export class Questions {
  readonly #env: EngineEnv;
  readonly #pool: PoolLimits | undefined;
  readonly #capacity = new Capacity();
  /** By their places, which grow from the oldest to the newest. */
  readonly #waiting = new Map<number, Waiter>();
  #lastPlace = 0;
  #underWay = 0;
  /** Somebody who had to wait has lately got no answer. */
  #overloadedUntil = Number.NEGATIVE_INFINITY;

  private constructor(env: EngineEnv, pool: PoolLimits | undefined) {
    this.#env = env;
    this.#pool = pool;
  }

  /** The same for all engines on one pool. Without one, nothing waits. */
  static to(env: EngineEnv, pool: PoolLimits | undefined): Questions {
    const known = pool && ofPools.get(pool);
    if (known !== undefined && known.#env === env) return known;
    const questions = new Questions(env, pool);
    if (pool !== undefined) ofPools.set(pool, questions);
    return questions;
  }

  /** What `question` gives, or `timed-out` after `timeoutMs` from now: `not-applied` if it was never sent. */
  ask<T>(what: string, timeoutMs: number, question: () => Promise<T>): Promise<T> {
    if (this.#pool === undefined) return withTimeout(this.#env, timeoutMs, what, question);
    const send = (): Promise<T> => this.#send(what, timeoutMs, question);
    this.#pool.onAnswer = this.#answered;
    if (this.#underWay >= this.#pool.minInFlight) return this.#askInTurn(what, timeoutMs, send);
    this.#underWay += 1;
    return timeoutMs < UNDER_WAY_MS ? withTimeout(this.#env, timeoutMs, what, send) : send();
  }

  #askInTurn<T>(what: string, timeoutMs: number, send: () => Promise<T>): Promise<T> {
    const end = Instant.add(this.#env.clock.monotonic(), timeoutMs);
    const place = ++this.#lastPlace;
    return new Promise<T>((resolve, reject) => {
      let waiter: Waiter;
      const turn = new Promise<void>((proceed) => {
        waiter = { place, halfTimeAt: end - timeoutMs / 2, proceed };
        this.#waiting.set(place, waiter);
      });
      const timer = this.#env.timers.at(end, () => {
        this.#overloadedUntil = Math.max(this.#overloadedUntil, end + timeoutMs);
        const isUnsent = this.#waiting.get(place) === waiter && this.#waiting.delete(place);
        const message = `${what}: no response within ${timeoutMs} ms: the server is not responding, or the client is overloaded with rate limit requests${pauseNote(this.#env, end)}`;
        reject(new EngineError('timed-out', message, { outcome: isUnsent ? 'not-applied' : 'unknown' }));
      });
      const answer = turn.then(send);
      void answer.then(resolve, reject).finally(() => timer[Symbol.dispose]());
    });
  }

  async #send<T>(what: string, timeoutMs: number, question: () => Promise<T>): Promise<T> {
    try {
      return await withTimeout(this.#env, Math.max(timeoutMs, UNDER_WAY_MS), what, question);
    } finally {
      this.#underWay -= 1;
      this.#admit(1);
    }
  }

  readonly #answered = (): void => {
    this.#capacity.answered(this.#env.clock.monotonic());
    this.#admit(ADMITTED_BY_ANSWER);
  };

  #admit(most: number): void {
    for (let i = 0; i < most && this.#waiting.size > 0 && this.#hasRoom(); i++) {
      this.#underWay += 1;
      this.#next().proceed();
    }
  }

  /** The oldest, unless half of his time is over in an overload: each would have his turn just before its end, and nobody an answer. Then the newest (Maurer, "Fail at Scale"). */
  #next(): Waiter {
    const [oldest] = this.#waiting.values();
    while (!this.#waiting.has(this.#lastPlace)) this.#lastPlace -= 1;
    const now = this.#env.clock.monotonic();
    const next =
      now < oldest!.halfTimeAt || now > this.#overloadedUntil ? oldest! : this.#waiting.get(this.#lastPlace)!;
    this.#waiting.delete(next.place);
    return next;
  }

  #hasRoom(): boolean {
    if (this.#underWay < this.#pool!.minInFlight) return true;
    const most = this.#pool!.maxInFlight?.() ?? Number.POSITIVE_INFINITY;
    return this.#underWay < Math.min(most, this.#capacity.at(this.#env.clock.monotonic()));
  }
}
