/**
 * Group commit. The changes of all actors that are ready go to the store in one request, and whatever finishes
 * meanwhile forms the next batch.
 *
 * A shard is in at most one request at a time. A request with an unknown outcome is repeated unchanged until the store
 * confirms or fences it.
 */

import type { ActorCommit, ActorWrite } from '@quorate/engines';
import { backoff, isTransient, Operation, retry } from '@quorate/engines/internal';
import { atEndOfTurn } from '@quorate/env/async';
import { fieldOf, reasonOf } from '@quorate/patterns/base';
import type { Scope } from '../runtime/scope.ts';
import type { Activation } from './activation.ts';
import type { OwnedShard } from './shards.ts';

export interface CommitEvents {
  committed(activation: Activation, writes: readonly ActorWrite[]): void;
  /** The store will not accept this actor's changes, and has applied none. */
  refused(activation: Activation, error: unknown): void;
  /** The shard's sequence number is no longer known, or another process has claimed the shard. */
  lost(shard: OwnedShard): void;
}

interface Entry {
  readonly activation: Activation;
  readonly writes: readonly ActorWrite[];
}

/** With two, the process prepares one batch while the server writes the other. */
const IN_FLIGHT_MAX = 2;
const BATCH_WRITES_MAX = 500;
const BATCH_BYTES_MAX = 2 * 1024 * 1024;
/** Some backends send the writes of each shard as a request of limited size. */
const SHARD_BYTES_MAX = 256 * 1024;

const COMMIT = new Operation('actor.commit');

export class Committer {
  readonly #scope: Scope;
  readonly #events: CommitEvents;
  readonly #changed = new Set<Activation>();
  readonly #busy = new Set<OwnedShard>();
  readonly #flushSoon: () => void;
  #inFlight = 0;

  constructor(scope: Scope, events: CommitEvents) {
    this.#scope = scope;
    this.#events = events;
    this.#flushSoon = atEndOfTurn(scope.env, () => this.#flush());
  }

  /** Schedules a commit of the activation's changes. */
  add(activation: Activation): void {
    activation.changed();
    this.#changed.add(activation);
    this.#flushSoon();
  }

  #flush(): void {
    while (this.#inFlight < IN_FLIGHT_MAX) {
      const batch = this.#takeBatch();
      if (batch.length === 0) return;
      this.#inFlight += 1;
      for (const { activation } of batch) this.#busy.add(activation.shard);
      void this.#commit(batch).finally(() => {
        this.#inFlight -= 1;
        for (const { activation } of batch) this.#busy.delete(activation.shard);
        this.#flushSoon();
      });
    }
  }

  #takeBatch(): Entry[] {
    const { writesMax = BATCH_WRITES_MAX } = this.#scope.store;
    const now = this.#scope.now();
    const batch: Entry[] = [];
    const total = { writes: 0, bytes: 0 };
    const byShard = new Map<OwnedShard, typeof total>();
    for (const activation of this.#changed) {
      if (total.writes >= BATCH_WRITES_MAX || total.bytes >= BATCH_BYTES_MAX) break;
      if (activation.phase === 'ended') this.#changed.delete(activation);
      if (activation.phase === 'ended' || this.#busy.has(activation.shard)) continue;
      const shard = byShard.get(activation.shard) ?? { writes: 0, bytes: 0 };
      if (shard.writes + activation.writeCount > writesMax || shard.bytes >= SHARD_BYTES_MAX) continue;
      this.#changed.delete(activation);
      let writes: readonly ActorWrite[];
      try {
        writes = activation.snapshot(now);
      } catch (error) {
        this.#events.refused(activation, error);
        continue;
      }
      const bytes = writes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
      byShard.set(activation.shard, { writes: shard.writes + writes.length, bytes: shard.bytes + bytes });
      total.writes += writes.length;
      total.bytes += bytes;
      batch.push({ activation, writes });
    }
    return batch;
  }

  /** Never rejects. */
  async #commit(batch: readonly Entry[]): Promise<void> {
    const { env, stopped, warn } = this.#scope;
    let mayBeApplied = false;
    const retryIf = (error: unknown): boolean => {
      mayBeApplied ||= fieldOf(error, 'outcome') !== 'not-applied';
      return isTransient(error);
    };
    const delayMs = backoff(env, { baseMs: 20, capMs: 1000 });
    let stored: ReadonlySet<OwnedShard>;
    try {
      stored = await retry(env, (attempt) => this.#send(batch, attempt), { delayMs, retryIf, signals: [stopped] });
    } catch (error) {
      if (stopped.aborted) return;
      if (!mayBeApplied) return this.#isolate(batch, error);
      warn(
        'QUORATE_ACTORS',
        'commit',
        `a commit of actors has failed, and their shards are reloaded: ${reasonOf(error)}`,
      );
      stored = new Set();
    }
    for (const shard of stored) shard.sequence += 1;
    for (const { activation, writes } of batch) {
      if (!stored.has(activation.shard)) this.#events.lost(activation.shard);
      else if (activation.phase !== 'ended') this.#events.committed(activation, writes);
    }
  }

  /** Halves a refused batch until the actors that cause the refusal are found, so that the others succeed. */
  async #isolate(batch: readonly Entry[], error: unknown): Promise<void> {
    if (batch.length === 1) return this.#events.refused(batch[0]!.activation, error);
    await this.#commit(batch.slice(0, batch.length >> 1));
    await this.#commit(batch.slice(batch.length >> 1));
  }

  /** Returns the shards whose writes are stored. */
  async #send(batch: readonly Entry[], attempt: number): Promise<ReadonlySet<OwnedShard>> {
    const { store, settings, engine, request } = this.#scope;
    const byShard = new Map<OwnedShard, ActorWrite[]>();
    for (const { activation, writes } of batch) {
      if (!activation.shard.isWritable) continue;
      if (!byShard.has(activation.shard)) byShard.set(activation.shard, []);
      byShard.get(activation.shard)!.push(...writes);
    }
    if (byShard.size === 0) return new Set();
    // Concurrent statements lock their shards in the same order.
    const shards = [...byShard.keys()].sort((a, b) => a.shard - b.shard);
    const commits = shards.map((owned): ActorCommit => {
      const { shard, generation, sequence } = owned;
      return { shard, generation, sequence: sequence + 1, writes: byShard.get(owned)! };
    });
    const send = (): Promise<readonly boolean[]> =>
      request('committing actors', () => store.commit(settings.group, commits), attempt);
    const results = await (COMMIT.isObserved
      ? COMMIT.trace({ engine, name: settings.group, actors: batch.length }, send)
      : send());
    return new Set(shards.filter((_, index) => results[index]));
  }
}
