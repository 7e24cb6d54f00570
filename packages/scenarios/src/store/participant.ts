/** The workload of one application process: random writes, and reads that are checked against the model. */
import type { DataNode } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { IsDue, ReadCheck } from './read-check.ts';
import type { ReplicationModel } from './replication-model.ts';
import type { Session } from './session.ts';
import { carts, counts, KEYS, type ValueSlot, valueSlots } from './value-slots.ts';
import type { Entry, WriteHistory } from './write-history.ts';

export interface ParticipantOptions {
  readonly name: string;
  readonly node: DataNode;
  readonly random: SeededStream;
  readonly model: ReplicationModel;
  readonly writeHistory: WriteHistory;
  readonly judge: ReadCheck;
  readonly session: Session;
}

/** Increments are random up to this bound, so that different subsets are unlikely to have the same sum. */
const BY_MAX = 2 ** 30;

export class Participant {
  readonly #options: ParticipantOptions;
  readonly #own: Set<Entry> = new Set();
  #isReading = false;

  constructor(options: ParticipantOptions) {
    this.#options = options;
  }

  act(): void {
    const { random } = this.#options;
    const key = random.pick(KEYS);
    void random
      .pick([
        () => this.#count(key),
        () => this.#add(key),
        () => this.#remove(key),
        () => this.#set(random.pick(valueSlots(this.#options.model.options))),
        () => this.#look(),
      ])()
      .catch(ignoreUnavailable);
  }

  /** Sets a value. Called on two processes at the same clock time to test last-writer-wins tie-breaking. */
  tie(place: ValueSlot): void {
    void this.#set(place).catch(ignoreUnavailable);
  }

  async #set(place: ValueSlot): Promise<void> {
    const { node, model } = this.#options;
    const over = await place.get(node, model.options);
    const entry = this.#begin(place.name);
    const id = this.#id();
    const setting = Object.assign(entry, { id, over });
    this.#options.writeHistory.settings.set(id, setting);
    this.#follow(setting, place.set(node, model.options, id, { copies: entry.copies }));
  }

  /**
   * Reads and checks every key, and returns a description of each value. `isDue` selects the writes that must be
   * visible.
   */
  async readAll(isDue: IsDue): Promise<string[]> {
    const seen: string[] = [];
    for (const key of KEYS) {
      seen.push(`${await this.#readCount(key, isDue)} at counts/${key}`);
      seen.push(`${(await this.#readItems(key, isDue)).join()} at carts/${key}`);
    }
    for (const place of valueSlots(this.#options.model.options))
      seen.push(`${(await this.#readValues(place, isDue)).join()} at ${place.name}`);
    return seen;
  }

  /** Reads and checks one random key. Reads never overlap, because concurrent reads need not be monotonic. */
  async #look(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    const { random, model } = this.#options;
    const isDue: IsDue = (entry) => model.isVisible(entry, this.#own);
    try {
      const kind = random.below(3);
      if (kind === 0) await this.#readCount(random.pick(KEYS), isDue);
      else if (kind === 1) await this.#readItems(random.pick(KEYS), isDue);
      else await this.#readValues(random.pick(valueSlots(model.options)), isDue);
    } finally {
      this.#isReading = false;
    }
  }

  async #readCount(key: string, isDue: IsDue): Promise<number> {
    const { name, node, model, judge, session } = this.#options;
    const place = `counts/${key}`;
    const [found, due] = await this.#during(place, isDue, () => counts(node, model.options).get(key));
    judge.count(name, place, found, due);
    if (model.sessionLosses > 0) session.count(place, found);
    return found;
  }

  async #readItems(key: string, isDue: IsDue): Promise<readonly string[]> {
    const { name, node, model, judge, session, writeHistory } = this.#options;
    const place = `carts/${key}`;
    const [found, due] = await this.#during(place, isDue, () => carts(node, model.options).get(key));
    judge.items(name, place, found, due);
    if (model.sessionLosses > 0) session.values(place, found, (id) => writeHistory.mayBeRemoved(id));
    return found;
  }

  async #readValues(place: ValueSlot, isDue: IsDue): Promise<readonly string[]> {
    const { name, node, model, judge, session, writeHistory } = this.#options;
    const [found, due] = await this.#during(place.name, isDue, () => place.get(node, model.options));
    judge.values(name, place.name, found, due, place.isAll);
    if (place.isAll && model.sessionLosses > 0)
      session.values(place.name, found, (id) => writeHistory.mayBeReplaced(writeHistory.settings.get(id)!));
    return found;
  }

  /** Performs a read. Returns the result and the writes that had to be visible throughout it. */
  async #during<T>(place: string, isDue: IsDue, read: () => Promise<T>): Promise<[found: T, due: ReadonlySet<Entry>]> {
    const before = [...this.#options.writeHistory.at(place)].filter(isDue);
    const found = await read();
    return [found, new Set(before.filter(isDue))];
  }

  async #count(key: string): Promise<void> {
    const { node, random, writeHistory, model } = this.#options;
    const increment = Object.assign(this.#begin(`counts/${key}`), { by: 1 + random.below(BY_MAX) });
    writeHistory.increments.push(increment);
    const { copies } = increment;
    this.#follow(increment, counts(node, model.options).add(key, increment.by, { copies }));
  }

  async #add(key: string): Promise<void> {
    const { node, writeHistory, model } = this.#options;
    const item = this.#begin(`carts/${key}`);
    const id = this.#id();
    writeHistory.items.set(id, item);
    this.#follow(item, carts(node, model.options).add(key, id, { copies: item.copies }));
  }

  /** Removes one existing item, or deletes the whole set. */
  async #remove(key: string): Promise<void> {
    const { node, random, writeHistory, model } = this.#options;
    const store = carts(node, model.options);
    const there = await store.get(key);
    if (there.length === 0) return;
    const isOfAll = random.chance(0.2);
    const items = isOfAll ? there : [random.pick(there)];
    const removal = Object.assign(this.#begin(`carts/${key}`), { items, isOfAll });
    writeHistory.removals.push(removal);
    const how = { copies: removal.copies };
    this.#follow(removal, isOfAll ? store.delete(key, how) : store.remove(key, items[0]!, how));
  }

  #begin(place: string): Entry {
    const { name, random, writeHistory, model } = this.#options;
    return writeHistory.begin(place, name, model.copies(random));
  }

  #id(): string {
    const { name, writeHistory } = this.#options;
    return `${name}-${writeHistory.written}`;
  }

  #follow(entry: Entry, done: Promise<void>): void {
    this.#own.add(entry);
    this.#options.writeHistory.follow(entry, done);
  }
}

/** Ignores the errors that are expected during faults (`unavailable`, `stopped`), and rethrows all others. */
export function ignoreUnavailable(error: unknown): void {
  const { code } = error as { readonly code?: string };
  if (code !== 'unavailable' && code !== 'stopped') throw error;
}
