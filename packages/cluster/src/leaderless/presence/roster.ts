/**
 * The participants of one room, maintained incrementally so that the cost of a change does not depend on the room's
 * size.
 */
import type { Json } from '@quorate/patterns/crdt';

/** A stored presence entry, with the process and run that wrote it. The field names are part of the wire format. */
export interface StoredEntry {
  readonly member: string;
  readonly run: number;
  readonly id: string;
  readonly data: Json;
  /**
   * When it was written, by its process's clock. It is later than all entries for the same id that the process knew.
   */
  readonly atMs: number;
}

/** A participant in a presence room. */
export interface PresenceEntry<T = Json> {
  /** The id passed to `join`. */
  readonly id: string;
  /**
   * The data passed to `join`, with `null` read as `undefined`. If several processes use the same id, the latest data.
   */
  readonly data: T | undefined;
}

/** A batch of changes to a presence room. Each list is sorted by id. */
export interface PresenceChange<T = Json> {
  /** The participants that joined. */
  readonly joined: readonly PresenceEntry<T>[];
  /** The participants that left, with their last data. */
  readonly left: readonly PresenceEntry<T>[];
  /** The participants whose data changed. */
  readonly changed: readonly PresenceEntry<T>[];
}

export class Roster {
  readonly #counts: (entry: StoredEntry) => boolean;
  /** By id, then by entry name. */
  readonly #entries: Map<string, Map<string, StoredEntry>> = new Map();
  readonly #ids: Map<string, string> = new Map();
  /** The data of each participant as last reported. */
  readonly #reported: Map<string, Json> = new Map();
  readonly #touched: Set<string> = new Set();

  /** `counts` returns whether an entry's process is alive. */
  constructor(counts: (entry: StoredEntry) => boolean) {
    this.#counts = counts;
  }

  /** The names of all known entries. */
  get names(): string[] {
    return [...this.#ids.keys()];
  }

  /** Records the current entry under a name. */
  note(name: string, entry: StoredEntry | undefined): void {
    const id = entry?.id ?? this.#ids.get(name);
    if (id === undefined) return;
    const entries = this.#entries.get(id) ?? new Map<string, StoredEntry>();
    this.#touched.add(id);
    if (entry !== undefined) {
      this.#ids.set(name, id);
      this.#entries.set(id, entries.set(name, entry));
      return;
    }
    this.#ids.delete(name);
    entries.delete(name);
    if (entries.size === 0) this.#entries.delete(id);
  }

  /** Returns the changes since the last call. The first call reports all participants as joined. */
  takeChange(): PresenceChange {
    const [joined, left, changed]: [PresenceEntry[], PresenceEntry[], PresenceEntry[]] = [[], [], []];
    for (const id of [...this.#touched].sort()) {
      const [before, now] = [this.#reported.get(id), this.#dataOf(id)];
      if (now === undefined) this.#reported.delete(id);
      else this.#reported.set(id, now);
      if (before === now || JSON.stringify(before) === JSON.stringify(now)) continue;
      const data = (now === undefined ? before : now) ?? undefined;
      (before === undefined ? joined : now === undefined ? left : changed).push({ id, data });
    }
    this.#touched.clear();
    return { joined, left, changed };
  }

  /** If several processes use an id, the latest entry wins. Ties go to the greater entry name. */
  #dataOf(id: string): Json | undefined {
    const there = [...(this.#entries.get(id) ?? [])].filter(([, entry]) => this.#counts(entry));
    there.sort(([a, x], [b, y]) => x.atMs - y.atMs || (a < b ? -1 : 1));
    return there.at(-1)?.[1].data;
  }
}
