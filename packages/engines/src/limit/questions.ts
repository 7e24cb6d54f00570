/**
 * A pool sends all that it was given, also for callers who have long gone, and renewals of locks wait behind it. So the limits of a process give it about a second's
 * work; the rest waits here, within its own time limit, and is dropped with that. See docs/decisions/0016.
 */
import { Instant } from '@quorate/patterns/base';
import { EngineError } from '../engine-error.ts';
import { type EngineEnv, limited } from '../world.ts';

/** As many may be under way as were answered in so long. */
const SPAN_MS = 1000;

interface Waiter {
  readonly place: number;
  readonly halfTimeAt: number;
  proceed(): void;
}

export class Questions {
  readonly #env: EngineEnv;
  readonly #least: number;
  /** By their places, which grow from the oldest to the newest. */
  readonly #waiting = new Map<number, Waiter>();
  #lastPlace = 0;
  #underWay = 0;
  #answers = { span: 0, present: 0, before: 0 };

  /** `least`: so many may always be under way. */
  constructor(env: EngineEnv, least: number = Number.POSITIVE_INFINITY) {
    this.#env = env;
    this.#least = least;
  }

  /** What `question` gives, or `timed-out` after `timeoutMs` from now: `not-applied` if it was never sent. */
  ask<T>(what: string, timeoutMs: number, question: () => Promise<T>): Promise<T> {
    const send = (): Promise<T> => limited(this.#env, timeoutMs, what, question);
    if (this.#least === Number.POSITIVE_INFINITY) return send();
    if (!this.#hasRoom()) return this.#askInTurn(what, timeoutMs, send);
    this.#underWay += 1;
    return this.#follow(send());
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
        const isUnsent = this.#waiting.get(place) === waiter && this.#waiting.delete(place);
        const message = `${what}: no answer within ${timeoutMs} ms: the server is silent, or more limits are asked than its client can carry`;
        reject(new EngineError('timed-out', message, { outcome: isUnsent ? 'not-applied' : 'unknown' }));
      });
      // It counts as under way for all of `timeoutMs`: in a silence each would else be sent at his last moment.
      const answer = turn.then(() => this.#follow(send()));
      void answer.then(resolve, reject).finally(() => timer[Symbol.dispose]());
    });
  }

  async #follow<T>(asking: Promise<T>): Promise<T> {
    try {
      const answer = await asking;
      this.#recentAnswers().present += 1;
      return answer;
    } finally {
      this.#underWay -= 1;
      while (this.#waiting.size > 0 && this.#hasRoom()) {
        this.#underWay += 1;
        this.#next().proceed();
      }
    }
  }

  /** The oldest, unless half of his time is over: in an overload each would have his turn just before its end, and nobody an answer. Then the newest (Maurer, "Fail at Scale"). */
  #next(): Waiter {
    const [oldest] = this.#waiting.values();
    while (!this.#waiting.has(this.#lastPlace)) this.#lastPlace -= 1;
    const next = this.#env.clock.monotonic() < oldest!.halfTimeAt ? oldest! : this.#waiting.get(this.#lastPlace)!;
    this.#waiting.delete(next.place);
    return next;
  }

  #hasRoom(): boolean {
    if (this.#underWay < this.#least) return true;
    const { present, before } = this.#recentAnswers();
    return this.#underWay < Math.max(present, before);
  }

  #recentAnswers(): { present: number; before: number } {
    const [last, span] = [this.#answers, Math.floor(this.#env.clock.monotonic() / SPAN_MS)];
    if (span !== last.span) this.#answers = { span, present: 0, before: span === last.span + 1 ? last.present : 0 };
    return this.#answers;
  }
}
