/** The world outside Quorate: what the application has sent, what its dependencies have done, and who has decided what. */
import type { Dependency, Input } from './plan.fixture.ts';

export const OUTAGE = 'the dependency is down';

export interface Sending {
  readonly input: Input;
  /** When the first call began, by the ledger's counter. */
  readonly sentAt: number;
  /** When a call was first acknowledged. Undefined while all have rejected, or have had no response. */
  acknowledgedAt?: number;
  /** When the last call was acknowledged. Infinite once the outcome of a call is unknown. */
  settledAt: number;
}

export class Ledger {
  readonly down = new Set<Dependency>();
  readonly sendings = new Map<string, Sending>();
  /** The reason for each token that an operator has discarded, or that a call has reported as discarded. */
  readonly discarded = new Map<string, string>();
  /** Runs, as `workflow/id`, that somebody has asked to cancel. */
  readonly cancelled = new Set<string>();
  /** Runs that an operator has deleted. Their IDs and dedupe keys are free again. */
  readonly deleted = new Set<string>();
  /** Whether an operator has changed the order in which triggers see events, by a skip or a seek. */
  hasReorderedTriggers = false;
  /** When `on()` was first called, by the ledger's counter. */
  triggersSince: number | undefined;
  /** The IDs of the jobs that the schedule must have added. They are their tokens. */
  ticks: readonly string[] = [];
  /** What has happened, for the report of a fault. */
  readonly log: string[] = [];
  /** By token, the idempotency keys of its effects that have not been compensated. */
  readonly #effects = new Map<string, Set<string>>();
  readonly #now: () => number;
  readonly #startedMs: number;
  #counter = 0;

  constructor(now: () => number) {
    this.#now = now;
    this.#startedMs = now();
  }

  /** Returns a number above all earlier ones. Unlike the clock, it orders what happens within a millisecond. */
  tick(): number {
    return ++this.#counter;
  }

  note(text: string): void {
    this.log.push(`${String(this.#now() - this.#startedMs).padStart(6)} ${text}`);
  }

  begin(input: Input): Sending {
    return this.sendings.getOrInsertComputed(input.token, () => ({ input, sentAt: this.tick(), settledAt: 0 }));
  }

  /** Throws while the dependency is down. */
  reach(dependency: Dependency): void {
    if (this.down.has(dependency)) throw new Error(OUTAGE);
  }

  /** @param key The same for each repeat that the manual allows. */
  apply(token: string, key: string = ''): void {
    this.note(`effect of ${token} ${key}`);
    this.#effects.getOrInsertComputed(token, () => new Set()).add(key);
  }

  compensate(token: string, key: string): void {
    this.note(`compensation of ${token} ${key}`);
    this.#effects.get(token)?.delete(key);
  }

  effectsOf(token: string): number {
    return this.#effects.get(token)?.size ?? 0;
  }

  discard(tokens: Iterable<string>, reason: string): void {
    for (const token of tokens) this.discarded.set(token, reason);
  }
}
