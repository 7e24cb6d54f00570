/**
 * Checks session guarantees with a client that moves between processes and carries only its session token. It uses the
 * weakest read and write quorums, yet every read must reflect all of its earlier writes and reads.
 */
import type { DataNode, ReadOptions, StoreOptions } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { Violations } from '../core/violations.ts';
import { carts, counts, KEYS, notes } from './value-slots.ts';

/** Timeout for a call, whose process may have been killed. */
const CALL_TIMEOUT_MS = 3000;
/** After this many consecutive failures, start a new session: data that the old one saw may be permanently lost. */
const FAILURES_MAX = 5;

export interface RoamingClientOptions {
  readonly stores: StoreOptions;
  readonly random: SeededStream;
  readonly violations: Violations;
  readonly nowMs: () => number;
}

/** What the client has written and read in its current session. */
class SessionState {
  readonly key: string;
  token = '';
  failures = 0;
  /** Whether each item should be in the cart. Items with an unknown outcome are omitted. */
  readonly items: Map<string, boolean> = new Map();
  /**
   * The last acknowledged value of the session's key in the `notes` store. Writes in `uncertainNotes` have an unknown
   * outcome and may appear at any time.
   */
  note: string | undefined;
  readonly uncertainNotes: Set<string> = new Set();
  count = 0;

  constructor(key: string) {
    this.key = key;
  }
}

/** Applies the result of a successful call. It is skipped if the client has given up on the call. */
type ApplyResult = () => void;

export class RoamingClient {
  readonly #options: RoamingClientOptions;
  #state = new SessionState('traveller 0');
  #calls = 0;
  #busyUntilMs = 0;
  /** Number of reads that succeeded and were checked. */
  reads = 0;

  constructor(options: RoamingClientOptions) {
    this.#options = options;
  }

  /** Makes one call through the given process, unless another call is pending. */
  async visit(name: string, node: DataNode): Promise<void> {
    const { nowMs } = this.#options;
    if (nowMs() < this.#busyUntilMs) return;
    const call = ++this.#calls;
    if (++this.#state.failures > FAILURES_MAX) this.#state = new SessionState(`traveller ${call}`);
    this.#busyUntilMs = nowMs() + CALL_TIMEOUT_MS;
    const session = node.session(this.#state.token);
    try {
      const applyResult = await this.#call(name, node, { session });
      if (call !== this.#calls) return;
      applyResult();
      this.#state.token = session.token;
      this.#state.failures = 0;
    } finally {
      if (call === this.#calls) this.#busyUntilMs = 0;
    }
  }

  #call(name: string, node: DataNode, { session }: ReadOptions): Promise<ApplyResult> {
    const { random, stores } = this.#options;
    const state = this.#state;
    const { key, items, uncertainNotes } = state;
    const id = `${this.#calls}`;
    // The weakest quorums: `copies` is the write quorum, and `answers` is the read quorum.
    const write = { session, copies: 1 };
    const read = { session, answers: stores.replicas === undefined ? undefined : 1 };
    const check = (isRight: boolean, what: string): void => {
      this.reads += 1;
      if (!isRight) this.#options.violations.report('token', `a session read on ${name} returned ${what}`);
    };
    return random.pick<() => Promise<ApplyResult>>([
      async () => {
        await carts(node, stores).add(key, id, write);
        return () => items.set(id, true);
      },
      async () => {
        const [item = id] = [...items].flatMap(([item, isPresent]) => (isPresent ? [item] : []));
        items.delete(item);
        await carts(node, stores).remove(key, item, write);
        return () => items.set(item, false);
      },
      async () => {
        const found = await carts(node, stores).get(key, read);
        const wrong = [...items].filter(([item, isPresent]) => found.includes(item) !== isPresent);
        return () =>
          check(
            wrong.length === 0,
            `the cart [${found.join()}], but the session expected these [item, isPresent] pairs: ${JSON.stringify(wrong)}`,
          );
      },
      async () => {
        uncertainNotes.add(id);
        await notes(node, stores).set(key, id, write);
        return () => {
          uncertainNotes.delete(id);
          state.note = id;
        };
      },
      async () => {
        const found = await notes(node, stores).get(key, read);
        return () =>
          check(
            found === state.note || uncertainNotes.has(found!),
            `the note ${found}, but the session last wrote ${state.note}`,
          );
      },
      async () => {
        const found = await counts(node, stores).get(KEYS[0], read);
        return () => {
          check(found >= state.count, `the count ${found}, but the session had already read ${state.count}`);
          state.count = found;
        };
      },
    ])();
  }
}
