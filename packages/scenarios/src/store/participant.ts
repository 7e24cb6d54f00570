/** The workload of one application process: random writes, and reads that are checked against the model. */
import type { DataNode } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { MustBeVisible, ReadCheck } from './read-check.ts';
import type { ReplicationModel } from './replication-model.ts';
import type { Session } from './session.ts';
import { carts, counts, KEYS, type ValueSlot, valueSlots } from './value-slots.ts';
import type { RecordedWrite, WriteHistory } from './write-history.ts';

export interface ParticipantOptions {
  readonly name: string;
  readonly node: DataNode;
  readonly random: SeededStream;
  readonly model: ReplicationModel;
  readonly writeHistory: WriteHistory;
  readonly readCheck: ReadCheck;
  readonly session: Session;
}

/** Increments are random up to this bound, so that different subsets are unlikely to have the same sum. */
const INCREMENT_MAX = 2 ** 30;

export class Participant {
  readonly #options: ParticipantOptions;
  readonly #own: Set<RecordedWrite> = new Set();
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
        () => this.#readRandomKey(),
      ])()
      .catch(ignoreUnavailable);
  }

  /** Sets a value. Called on two processes at the same clock time to test last-writer-wins tie-breaking. */
  setConcurrently(location: ValueSlot): void {
    void this.#set(location).catch(ignoreUnavailable);
  }

  async #set(location: ValueSlot): Promise<void> {
    const { node, model } = this.#options;
    const overwritten = await location.get(node, model.options);
    const entry = this.#begin(location.name);
    const id = this.#id();
    const registerWrite = Object.assign(entry, { id, overwritten });
    this.#options.writeHistory.registerWrites.set(id, registerWrite);
    this.#follow(registerWrite, location.set(node, model.options, id, { copies: entry.copies }));
  }

  /**
   * Reads and checks every key, and returns a description of each value. `mustBeVisible` selects the writes that the
   * reads must see.
   */
  async readAll(mustBeVisible: MustBeVisible): Promise<string[]> {
    const seen: string[] = [];
    for (const key of KEYS) {
      seen.push(`${await this.#readCount(key, mustBeVisible)} at counts/${key}`);
      seen.push(`${(await this.#readItems(key, mustBeVisible)).join()} at carts/${key}`);
    }
    for (const location of valueSlots(this.#options.model.options))
      seen.push(`${(await this.#readValues(location, mustBeVisible)).join()} at ${location.name}`);
    return seen;
  }

  /** Reads and checks one random key. Reads never overlap, because concurrent reads need not be monotonic. */
  async #readRandomKey(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    const { random, model } = this.#options;
    const mustBeVisible: MustBeVisible = (entry) => model.isVisible(entry, this.#own);
    try {
      const kind = random.below(3);
      if (kind === 0) await this.#readCount(random.pick(KEYS), mustBeVisible);
      else if (kind === 1) await this.#readItems(random.pick(KEYS), mustBeVisible);
      else await this.#readValues(random.pick(valueSlots(model.options)), mustBeVisible);
    } finally {
      this.#isReading = false;
    }
  }

  async #readCount(key: string, mustBeVisible: MustBeVisible): Promise<number> {
    const { name, node, model, readCheck, session } = this.#options;
    const location = `counts/${key}`;
    const [found, required] = await this.#readWithRequired(location, mustBeVisible, () =>
      counts(node, model.options).get(key),
    );
    readCheck.count(name, location, found, required);
    if (model.sessionLosses > 0) session.count(location, found);
    return found;
  }

  async #readItems(key: string, mustBeVisible: MustBeVisible): Promise<readonly string[]> {
    const { name, node, model, readCheck, session, writeHistory } = this.#options;
    const location = `carts/${key}`;
    const [found, required] = await this.#readWithRequired(location, mustBeVisible, () =>
      carts(node, model.options).get(key),
    );
    readCheck.items(name, location, found, required);
    if (model.sessionLosses > 0) session.values(location, found, (id) => writeHistory.mayBeRemoved(id));
    return found;
  }

  async #readValues(location: ValueSlot, mustBeVisible: MustBeVisible): Promise<readonly string[]> {
    const { name, node, model, readCheck, session, writeHistory } = this.#options;
    const [found, required] = await this.#readWithRequired(location.name, mustBeVisible, () =>
      location.get(node, model.options),
    );
    readCheck.values(name, location.name, found, required, location.returnsConcurrent);
    if (location.returnsConcurrent && model.sessionLosses > 0)
      session.values(location.name, found, (id) => writeHistory.mayBeReplaced(writeHistory.registerWrites.get(id)!));
    return found;
  }

  /** Performs a read. Returns the result and the writes that had to be visible throughout it. */
  async #readWithRequired<T>(
    location: string,
    mustBeVisible: MustBeVisible,
    read: () => Promise<T>,
  ): Promise<[found: T, required: ReadonlySet<RecordedWrite>]> {
    const before = [...this.#options.writeHistory.at(location)].filter(mustBeVisible);
    const found = await read();
    return [found, new Set(before.filter(mustBeVisible))];
  }

  async #count(key: string): Promise<void> {
    const { node, random, writeHistory, model } = this.#options;
    const increment = Object.assign(this.#begin(`counts/${key}`), { by: 1 + random.below(INCREMENT_MAX) });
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
    const present = await store.get(key);
    if (present.length === 0) return;
    const deletesWholeSet = random.chance(0.2);
    const items = deletesWholeSet ? present : [random.pick(present)];
    const removal = Object.assign(this.#begin(`carts/${key}`), { items, deletesWholeSet });
    writeHistory.removals.push(removal);
    const how = { copies: removal.copies };
    this.#follow(removal, deletesWholeSet ? store.delete(key, how) : store.remove(key, items[0]!, how));
  }

  #begin(location: string): RecordedWrite {
    const { name, random, writeHistory, model } = this.#options;
    return writeHistory.begin(location, name, model.copies(random));
  }

  #id(): string {
    const { name, writeHistory } = this.#options;
    return `${name}-${writeHistory.written}`;
  }

  #follow(entry: RecordedWrite, done: Promise<void>): void {
    this.#own.add(entry);
    this.#options.writeHistory.follow(entry, done);
  }
}

/** Ignores the errors that are expected during faults (`unavailable`, `stopped`), and rethrows all others. */
export function ignoreUnavailable(error: unknown): void {
  const { code } = error as { readonly code?: string };
  if (code !== 'unavailable' && code !== 'stopped') throw error;
}
