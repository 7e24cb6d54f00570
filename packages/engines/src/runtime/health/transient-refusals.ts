/**
 * No list has all the errors with which servers and their proxies get over a restart or a change of leader, and a refusal ends leaders and relays for good. So where a call has
 * worked before, a refusal that says nothing certain counts as `unavailable`, until it has lasted for a minute.
 */
import { LruMap } from '@quorate/patterns/resilience';
import { EngineError } from '../errors/engine-error.ts';

const DOUBT_MS = 60_000;
const QUESTIONS_MAX = 10_000;

export class Doubts {
  /** Methods that were answered. */
  readonly #working = new Set<PropertyKey>();
  /** By question: since when it has been refused so, without a break. */
  readonly #since = new LruMap<{ readonly since: number; readonly last: number }>(QUESTIONS_MAX);

  answered(method: PropertyKey, question: () => string): void {
    this.#working.add(method);
    if (this.#since.size > 0) this.#since.delete(question());
  }

  /** The error for the caller. */
  judge(method: PropertyKey, question: string, error: unknown, now: number): unknown {
    // What is done under a lease may be the first of its kind.
    const hasWorked = this.#working.has(method) || this.#working.has('acquire');
    if (Object(error).code === 'unavailable') this.#since.delete(question);
    if (!(hasWorked && error instanceof EngineError && error.code === 'refused')) return error;
    const { message, reason, cause } = error;
    if (reason !== 'possibly-transient' && reason !== 'permission-pending') return error;
    const before = this.#since.get(question);
    const since = before !== undefined && now - before.last < DOUBT_MS ? before.since : now;
    this.#since.set(question, { since, last: now });
    return now - since < DOUBT_MS ? new EngineError('unavailable', message, { reason, cause }) : error;
  }
}
