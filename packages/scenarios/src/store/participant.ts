/** What one process of the application does with the data: it writes and reads, drawn by lot, and looks whether it reads what it may. */
import type { DataNode } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { IsDue, Judge } from './judge.ts';
import type { Keeping } from './keeping.ts';
import type { Entry, Ledger } from './ledger.ts';
import { carts, counts, KEYS, type ValuePlace, valuePlaces } from './places.ts';
import type { Session } from './session.ts';

export interface ParticipantOptions {
  readonly name: string;
  readonly node: DataNode;
  readonly random: SeededStream;
  readonly keeping: Keeping;
  readonly ledger: Ledger;
  readonly judge: Judge;
  readonly session: Session;
}

/** Large and odd, so that no sum of some is like that of others. */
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
        () => this.#set(random.pick(valuePlaces(this.#options.keeping.options))),
        () => this.#look(),
      ])()
      .catch(whileAway);
  }

  /** Another one may set it at the same time, by a clock that shows the same. */
  tie(place: ValuePlace): void {
    void this.#set(place).catch(whileAway);
  }

  async #set(place: ValuePlace): Promise<void> {
    const { node, keeping } = this.#options;
    const over = await place.get(node, keeping.options);
    const entry = this.#begin(place.name);
    const id = this.#id();
    const setting = Object.assign(entry, { id, over });
    this.#options.ledger.settings.set(id, setting);
    this.#follow(setting, place.set(node, keeping.options, id, { copies: entry.copies }));
  }

  /** All that can be read, one after the other: what is where, in words. `isDue`: what must be there. */
  async lookAtAll(isDue: IsDue): Promise<string[]> {
    const seen: string[] = [];
    for (const key of KEYS) {
      seen.push(`${await this.#lookAtCount(key, isDue)} at counts/${key}`);
      seen.push(`${(await this.#lookAtItems(key, isDue)).join()} at carts/${key}`);
    }
    for (const place of valuePlaces(this.#options.keeping.options))
      seen.push(`${(await this.#lookAtValues(place, isDue)).join()} at ${place.name}`);
    return seen;
  }

  /** One thing, unless something is being looked at: of two reads at once the earlier one may see less. */
  async #look(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    const { random, keeping } = this.#options;
    const isDue: IsDue = (entry) => keeping.isVisible(entry, this.#own);
    try {
      const kind = random.below(3);
      if (kind === 0) await this.#lookAtCount(random.pick(KEYS), isDue);
      else if (kind === 1) await this.#lookAtItems(random.pick(KEYS), isDue);
      else await this.#lookAtValues(random.pick(valuePlaces(keeping.options)), isDue);
    } finally {
      this.#isReading = false;
    }
  }

  async #lookAtCount(key: string, isDue: IsDue): Promise<number> {
    const { name, node, keeping, judge, session } = this.#options;
    const place = `counts/${key}`;
    const [found, due] = await this.#during(place, isDue, () => counts(node, keeping.options).get(key));
    judge.count(name, place, found, due);
    if (keeping.sessionLosses > 0) session.count(place, found);
    return found;
  }

  async #lookAtItems(key: string, isDue: IsDue): Promise<readonly string[]> {
    const { name, node, keeping, judge, session, ledger } = this.#options;
    const place = `carts/${key}`;
    const [found, due] = await this.#during(place, isDue, () => carts(node, keeping.options).get(key));
    judge.items(name, place, found, due);
    if (keeping.sessionLosses > 0) session.values(place, found, (id) => ledger.mayBeRemoved(id));
    return found;
  }

  async #lookAtValues(place: ValuePlace, isDue: IsDue): Promise<readonly string[]> {
    const { name, node, keeping, judge, session, ledger } = this.#options;
    const [found, due] = await this.#during(place.name, isDue, () => place.get(node, keeping.options));
    judge.values(name, place.name, found, due, place.isAll);
    if (place.isAll && keeping.sessionLosses > 0)
      session.values(place.name, found, (id) => ledger.mayBeReplaced(ledger.settings.get(id)!));
    return found;
  }

  /** What is read, and what had to be seen all that time. */
  async #during<T>(place: string, isDue: IsDue, read: () => Promise<T>): Promise<[found: T, due: ReadonlySet<Entry>]> {
    const before = [...this.#options.ledger.at(place)].filter(isDue);
    const found = await read();
    return [found, new Set(before.filter(isDue))];
  }

  async #count(key: string): Promise<void> {
    const { node, random, ledger, keeping } = this.#options;
    const increment = Object.assign(this.#begin(`counts/${key}`), { by: 1 + random.below(BY_MAX) });
    ledger.increments.push(increment);
    const { copies } = increment;
    this.#follow(increment, counts(node, keeping.options).add(key, increment.by, { copies }));
  }

  async #add(key: string): Promise<void> {
    const { node, ledger, keeping } = this.#options;
    const item = this.#begin(`carts/${key}`);
    const id = this.#id();
    ledger.items.set(id, item);
    this.#follow(item, carts(node, keeping.options).add(key, id, { copies: item.copies }));
  }

  /** One of those that are there, or all. */
  async #remove(key: string): Promise<void> {
    const { node, random, ledger, keeping } = this.#options;
    const store = carts(node, keeping.options);
    const there = await store.get(key);
    if (there.length === 0) return;
    const isOfAll = random.chance(0.2);
    const items = isOfAll ? there : [random.pick(there)];
    const removal = Object.assign(this.#begin(`carts/${key}`), { items, isOfAll });
    ledger.removals.push(removal);
    const how = { copies: removal.copies };
    this.#follow(removal, isOfAll ? store.delete(key, how) : store.remove(key, items[0]!, how));
  }

  #begin(place: string): Entry {
    const { name, random, ledger, keeping } = this.#options;
    return ledger.begin(place, name, keeping.copies(random));
  }

  #id(): string {
    const { name, ledger } = this.#options;
    return `${name}-${ledger.written}`;
  }

  #follow(entry: Entry, done: Promise<void>): void {
    this.#own.add(entry);
    this.#options.ledger.follow(entry, done);
  }
}

/** Whoever cannot read, or is stopping, does not write what it would have made of it. */
export function whileAway(error: unknown): void {
  const { code } = error as { readonly code?: string };
  if (code !== 'unavailable' && code !== 'stopped') throw error;
}
