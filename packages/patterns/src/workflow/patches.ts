/** Decides whether a run takes the changed code behind `patched()`. An entry records the decision if it does. */

import type { WorkflowEntry } from './journal.ts';
import { NONE } from './none.ts';

export class Patches {
  readonly #decisions = new Map<string, boolean>();
  readonly #unrecorded: string[] = [];
  readonly #asked = new Set<string>();
  /** The patches whose entries the replay has reached. */
  readonly #passed: string[] = [];

  /**
   * A patch that the replay has passed although the function has never asked for it. Newer code may have written it.
   */
  get unknown(): string | undefined {
    return this.#passed.findLast((name) => !this.#asked.has(name));
  }

  pass(name: string): void {
    this.#passed.push(name);
  }

  /** Notes the entry when it is read, because it comes after the place where the function asks. */
  add(entry: WorkflowEntry): void {
    if (entry.kind === 'patched') this.#decisions.set(entry.name, this.#decisions.get(entry.name) ?? true);
  }

  /** Returns the decision, if it has been made. Call this when the function asks. */
  ask(name: string): boolean | undefined {
    this.#asked.add(name);
    return this.#decisions.get(name);
  }

  decide(name: string, isPatched: boolean): boolean {
    this.#decisions.set(name, isPatched);
    if (isPatched) this.#unrecorded.push(name);
    return isPatched;
  }

  /** Returns the entries that must be written before anything else happens. */
  takeEntries<E>(atMs: number): readonly WorkflowEntry<E>[] {
    return this.#unrecorded.length === 0 ? NONE : entriesOf(this.#unrecorded.splice(0), atMs);
  }
}

const entriesOf = <E>(names: readonly string[], atMs: number): WorkflowEntry<E>[] =>
  names.map((name) => ({ kind: 'patched', name, atMs }));
