/** Who is in one room, kept up to date entry by entry: a change costs what it changes, however many are there. */
import type { Json } from '@quorate/patterns/crdt';

/** An entry: whose it is, and of which run of that process. */
export interface Kept {
  readonly member: string;
  readonly run: number;
  readonly id: string;
  readonly data: Json;
  /** When it was said, by the clock of its process, or later, after what that knew of the same id. */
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
  readonly #counts: (kept: Kept) => boolean;
  /** By id, then by name. */
  readonly #entries: Map<string, Map<string, Kept>> = new Map();
  readonly #ids: Map<string, string> = new Map();
  /** As it was told last. */
  readonly #told: Map<string, Json> = new Map();
  readonly #touched: Set<string> = new Set();

  /** `counts`: whether the process of an entry is there. */
  constructor(counts: (kept: Kept) => boolean) {
    this.#counts = counts;
  }

  /** Of all entries that it has. */
  get names(): string[] {
    return [...this.#ids.keys()];
  }

  /** What stands under a name now. */
  note(name: string, kept: Kept | undefined): void {
    const id = kept?.id ?? this.#ids.get(name);
    if (id === undefined) return;
    const entries = this.#entries.get(id) ?? new Map<string, Kept>();
    this.#touched.add(id);
    if (kept !== undefined) {
      this.#ids.set(name, id);
      this.#entries.set(id, entries.set(name, kept));
      return;
    }
    this.#ids.delete(name);
    entries.delete(name);
    if (entries.size === 0) this.#entries.delete(id);
  }

  /** Since it was last asked; at first, everybody has joined. Each list is sorted by id. */
  takeChange(): PresenceChange {
    const [joined, left, changed]: [PresenceEntry[], PresenceEntry[], PresenceEntry[]] = [[], [], []];
    for (const id of [...this.#touched].sort()) {
      const [before, now] = [this.#told.get(id), this.#dataOf(id)];
      if (now === undefined) this.#told.delete(id);
      else this.#told.set(id, now);
      if (before === now || JSON.stringify(before) === JSON.stringify(now)) continue;
      const data = (now === undefined ? before : now) ?? undefined;
      (before === undefined ? joined : now === undefined ? left : changed).push({ id, data });
    }
    this.#touched.clear();
    return { joined, left, changed };
  }

  /** Of what several processes say of one, what was said last; at the same time, by the one with the greater name. */
  #dataOf(id: string): Json | undefined {
    const there = [...(this.#entries.get(id) ?? [])].filter(([, kept]) => this.#counts(kept));
    there.sort(([a, x], [b, y]) => x.atMs - y.atMs || (a < b ? -1 : 1));
    return there.at(-1)?.[1].data;
  }
}
