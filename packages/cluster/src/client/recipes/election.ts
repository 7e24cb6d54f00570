import { ANY, rejects, throws } from '@quorate/patterns/base';
import type { KeyValue } from '../../protocol/requests.ts';
import type { KeyCalls } from '../key-calls.ts';
import { type Bytes, nameText, toText } from '../keys.ts';
import { createRevision } from '../operations.ts';
import { ACQUIRE, checkCalls, SIGNAL } from '../signatures.ts';
import { type AcquireOptions, acquire, Holding } from './holding.ts';
import { isCompacted, retryTransient } from './retry.ts';
import { WaitQueue } from './wait-queue.ts';

/** The current leader of an election, as observers see it. */
export interface Leader {
  /** The leader's key in the election. */
  readonly key: string;
  /** The value that the leader campaigned with or last proclaimed. */
  readonly value: Uint8Array;
  /** `value` decoded as UTF-8. */
  readonly text: string;
  /** The fencing token, which is larger than that of every earlier leader. */
  readonly token: number;
  /** The revision at which `value` was written. */
  readonly revision: number;
}

/** The handle of an elected leader. Leadership lasts until {@link resign} is called or `signal` aborts. */
export class Leadership extends Holding {
  static {
    checkCalls<Omit<Leadership, keyof Holding>>(Leadership, {
      proclaim: rejects(ANY, SIGNAL),
      resign: rejects(),
    });
  }

  /** Changes the value that observers see. Rejects with `lease-lost` if leadership was lost. */
  async proclaim(value: Bytes, options?: { readonly signal?: AbortSignal }): Promise<void> {
    await this.place.announce(value, options?.signal);
  }

  /** Gives up leadership, so that the next candidate is elected. */
  async resign(): Promise<void> {
    await this.release();
  }
}

/**
 * Leader election among clients that use the same name. Candidates are elected in arrival order.
 *
 * @example
 * await using leadership = await client.election('scheduler').campaign(hostname());
 * await runScheduler({ signal: leadership.signal });
 */
export class Election {
  static {
    checkCalls(Election, {
      campaign: rejects(ANY, ACQUIRE),
      leader: rejects(SIGNAL),
      observe: throws(SIGNAL),
    });
  }

  /** The election's name, which is the prefix of its keys. */
  readonly name: string;
  readonly #client: KeyCalls;
  readonly #line: WaitQueue;

  /** Equivalent to `client.election(name)`. */
  constructor(client: KeyCalls, name: string) {
    this.#client = client;
    this.name = nameText(name);
    this.#line = new WaitQueue(client, name);
  }

  /**
   * Becomes a candidate with `value`, and resolves when elected. There is no timeout; aborting `signal` withdraws the
   * candidate.
   */
  async campaign(value: Bytes, options?: AcquireOptions): Promise<Leadership> {
    const { place, ownsLease } = await acquire(this.#client, this.name, 1, value, options);
    return new Leadership(place, ownsLease);
  }

  /** Returns the current leader, or `undefined` if there is none. */
  async leader(options?: { readonly signal?: AbortSignal | undefined }): Promise<Leader | undefined> {
    return (await this.#first(options?.signal)).leader;
  }

  /**
   * Yields the current leader, then every change of leader or value. Yields `undefined` while there is no leader.
   *
   * A slow reader may miss intermediate values, but never the latest. Continues through cluster outages until `break`
   * or `signal` ends it.
   */
  async *observe(options?: { readonly signal?: AbortSignal | undefined }): AsyncGenerator<Leader | undefined, void> {
    const signal = options?.signal;
    let seen: number | undefined;
    for (;;) {
      const { leader, revision } = await retryTransient(this.#client, signal, () => this.#first(signal));
      // The watch can end without a change, for example after compaction. Do not yield the same leader twice.
      if (seen !== (leader?.revision ?? 0)) yield leader;
      seen = leader?.revision ?? 0;
      for await (const proclaimed of this.#until(leader, revision, signal)) {
        seen = proclaimed.revision;
        yield proclaimed;
      }
    }
  }

  /** Yields the leader's new values, and returns when the leader may have changed. */
  async *#until(
    leader: Leader | undefined,
    revision: number,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Leader, void> {
    const keys = leader?.key ?? { prefix: this.#line.prefix };
    try {
      for await (const { events } of this.#client.watch(keys, { fromRevision: revision + 1, signal })) {
        if (leader === undefined) {
          if (events.some(({ kv }) => this.#line.has(kv))) return;
          continue;
        }
        const last = events.at(-1);
        if (last === undefined) continue;
        if (last.type === 'delete' || last.kv.createRevision !== leader.token) return;
        yield toLeader(last.kv);
      }
    } catch (error) {
      if (!isCompacted(error)) throw error;
    }
  }

  async #first(signal: AbortSignal | undefined): Promise<{ leader: Leader | undefined; revision: number }> {
    const { places, revision } = await this.#line.first(signal);
    return { leader: places[0] === undefined ? undefined : toLeader(places[0]), revision };
  }
}

function toLeader(kv: KeyValue): Leader {
  return {
    key: toText(kv.key),
    value: kv.value,
    text: toText(kv.value),
    token: kv.createRevision,
    revision: kv.modRevision,
  };
}

/** Builds a transaction comparison that holds only while `leader` is the leader. Use it to act on a leader's behalf. */
export function stillLeads(leader: Leader): ReturnType<typeof createRevision> {
  return createRevision(leader.key, '=', leader.token);
}
