/** A copy must not stand in for a value that was forgotten, and must for one that the engine has lost. Where it may lose one, a note tells the two apart. */
import type { RecordStore } from '../../ports/backend.ts';

/** No cache has an empty name. */
const noteOf = (record: string): string => `cache//${record}`;

export class Forgotten {
  readonly #records: RecordStore;
  readonly #needsNotes: boolean;

  constructor(records: RecordStore, copiesStandIn: boolean) {
    this.#records = records;
    this.#needsNotes = copiesStandIn && records.isVolatile === true;
  }

  async note(record: string, forMs: number): Promise<void> {
    if (!this.#needsNotes) return;
    const key = noteOf(record);
    await this.#records.put(key, Uint8Array.of(1), 0n);
    await this.#records.expire?.(key, forMs);
  }

  /** Of a record that has no value any more. */
  async has(record: string): Promise<boolean> {
    return !this.#needsNotes || this.#records.get(noteOf(record)).then(Boolean, () => false);
  }
}
