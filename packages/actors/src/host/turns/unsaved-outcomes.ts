import type { CallId, Outcome } from '../../runtime/messages.ts';

type Outcomes = [sequence: number, outcome: Outcome, expiresAt: number][];

/** What an idle actor may keep, including an estimate of each entry's overhead. */
const IDLE_BYTES_MAX = 1024;
const ENTRY_BYTES = 64;
const CALLERS_MAX = 1000;

/**
 * The outcomes of an actor's calls that have changed nothing, while their callers may still await them. They are stored
 * only if a later call of the same caller is. Forgetting a caller is safe: its next call is sent back, and returns once
 * the earlier ones are settled.
 */
export class UnsavedOutcomes {
  readonly #byCaller = new Map<string, Outcomes>();

  get isWorthKeeping(): boolean {
    let sizeBytes = 0;
    for (const outcomes of this.#byCaller.values())
      for (const [, outcome] of outcomes) sizeBytes += ENTRY_BYTES + outcome.length;
    return sizeBytes <= IDLE_BYTES_MAX;
  }

  add({ caller, sequence, floor, expiresAt }: CallId, outcome: Outcome): void {
    const outcomes = this.#byCaller.get(caller);
    if (outcomes === undefined && this.#byCaller.size >= CALLERS_MAX) this.#byCaller.clear();
    if (outcomes === undefined) return void this.#byCaller.set(caller, [[sequence, outcome, expiresAt]]);
    while (outcomes.length > 0 && outcomes[0]![0] < floor) outcomes.shift();
    // The outcome of a key can be returned again after later calls.
    if (sequence > (outcomes.at(-1)?.[0] ?? 0)) outcomes.push([sequence, outcome, expiresAt]);
  }

  lastSequence({ caller }: CallId): number {
    return this.#byCaller.get(caller)?.at(-1)?.[0] ?? 0;
  }

  /** Whether the caller of `id` still awaits any of them. */
  has(id: CallId): boolean {
    return this.lastSequence(id) >= id.floor;
  }

  take({ caller, floor }: CallId): Outcomes {
    const outcomes = this.#byCaller.get(caller) ?? [];
    this.#byCaller.delete(caller);
    return outcomes.filter(([sequence]) => sequence >= floor);
  }
}
