/**
 * One user whose calls go now to this process and now to that, with nothing but the token of his session between them. He asks for as few copies and answers as can be: whatever he
 * reads must still have all that he has written and read before.
 */
import type { DataNode, ReadOptions, StoreOptions } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { Violations } from '../core/violations.ts';
import { carts, counts, KEYS, notes } from './places.ts';

/** After which he gives up a call: its process may be dead. */
const PATIENCE_MS = 3000;
/** What he has seen may be lost for good; then he begins anew. */
const FAILURES_MAX = 5;

export interface TravellerOptions {
  readonly stores: StoreOptions;
  readonly random: SeededStream;
  readonly violations: Violations;
  readonly nowMs: () => number;
}

/** What he knows, since his session began. */
class Journey {
  readonly key: string;
  token = '';
  failures = 0;
  /** Whether it is in his cart; nothing of those whose call has not succeeded. */
  readonly items: Map<string, boolean> = new Map();
  /** The last that he wrote, and those that may come at any time. */
  note: string | undefined;
  readonly uncertainNotes: Set<string> = new Set();
  count = 0;

  constructor(key: string) {
    this.key = key;
  }
}

/** What a call that has succeeded means, if he still waits for it. */
type Learn = () => void;

export class Traveller {
  readonly #options: TravellerOptions;
  #journey = new Journey('traveller 0');
  #calls = 0;
  #busyUntilMs = 0;
  /** Reads that were answered, and judged. */
  reads = 0;

  constructor(options: TravellerOptions) {
    this.#options = options;
  }

  /** One call, unless he is waiting for another. */
  async visit(name: string, node: DataNode): Promise<void> {
    const { nowMs } = this.#options;
    if (nowMs() < this.#busyUntilMs) return;
    const call = ++this.#calls;
    if (++this.#journey.failures > FAILURES_MAX) this.#journey = new Journey(`traveller ${call}`);
    this.#busyUntilMs = nowMs() + PATIENCE_MS;
    const session = node.session(this.#journey.token);
    try {
      const learn = await this.#call(name, node, { session });
      if (call !== this.#calls) return;
      learn();
      this.#journey.token = session.token;
      this.#journey.failures = 0;
    } finally {
      if (call === this.#calls) this.#busyUntilMs = 0;
    }
  }

  #call(name: string, node: DataNode, { session }: ReadOptions): Promise<Learn> {
    const { random, stores } = this.#options;
    const journey = this.#journey;
    const { key, items, uncertainNotes } = journey;
    const id = `${this.#calls}`;
    const write = { session, copies: 1 };
    const read = { session, answers: stores.replicas === undefined ? undefined : 1 };
    const judge = (isRight: boolean, what: string): void => {
      this.reads += 1;
      if (!isRight) this.#options.violations.report('token', `${name} shows a session ${what}`);
    };
    return random.pick<() => Promise<Learn>>([
      async () => {
        await carts(node, stores).add(key, id, write);
        return () => items.set(id, true);
      },
      async () => {
        const [item = id] = [...items].flatMap(([item, isThere]) => (isThere ? [item] : []));
        items.delete(item);
        await carts(node, stores).remove(key, item, write);
        return () => items.set(item, false);
      },
      async () => {
        const found = await carts(node, stores).get(key, read);
        const wrong = [...items].filter(([item, isThere]) => found.includes(item) !== isThere);
        return () => judge(wrong.length === 0, `a cart with ${found.join()}, after ${JSON.stringify(wrong)}`);
      },
      async () => {
        uncertainNotes.add(id);
        await notes(node, stores).set(key, id, write);
        return () => {
          uncertainNotes.delete(id);
          journey.note = id;
        };
      },
      async () => {
        const found = await notes(node, stores).get(key, read);
        return () =>
          judge(found === journey.note || uncertainNotes.has(found!), `the note ${found}, after ${journey.note}`);
      },
      async () => {
        const found = await counts(node, stores).get(KEYS[0], read);
        return () => {
          judge(found >= journey.count, `a count of ${found}, after ${journey.count}`);
          journey.count = found;
        };
      },
    ])();
  }
}
