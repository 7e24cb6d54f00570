/**
 * Prunes old actor IDs from long-lived keys. A key accumulates the ID of each run that wrote to it, which makes every
 * write, comparison and session token larger. IDs whose writes have all been overwritten are moved to tombstones, like
 * those of a deleted key (see `tombstones.ts`).
 *
 * Pruning is delayed. A tombstone could otherwise overtake the write that replaced the value, and a session that never
 * saw the ID could not tell which replica is behind.
 */

import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import type { DotContext } from '@quorate/patterns/time';
import type { Members } from '../../membership/index.ts';
import { isAboutShares } from '../disk/shares.ts';
import { type Entry, nameOf, type RecordName } from '../records/entry.ts';
import type { Records } from '../records/records.ts';
import type { SyncHorizon } from '../recovery/sync-horizon.ts';
import { spentOf, writersOf } from './tombstones.ts';

/** The IDs that a key may have in addition to two per node. Without slack, live nodes would keep needing new IDs. */
const SPARE_ACTORS = 8;
const TICK_MS = 1000;
/** Time for several rounds of anti-entropy. */
const SETTLE_MS = 30_000;
const KEYS_AT_ONCE = 256;
/** The maximum number of keys waiting to be pruned. Others are found again when they get another writer. */
const KEYS_MAX = 10_000;

interface Candidate extends RecordName {
  readonly spent: DotContext;
  readonly sinceMs: number;
}

export interface ActorPruningOptions {
  readonly records: Records;
  readonly members: Pick<Members, 'others'>;
  readonly horizon: Pick<SyncHorizon, 'heardUntilMs'>;
}

export class ActorPruning implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #options: ActorPruningOptions;
  /** The keys waiting to be pruned, oldest first. */
  readonly #candidates = new Map<string, Candidate>();
  #timer: Disposable | undefined;

  constructor(env: Pick<Env, 'clock' | 'timers'>, options: ActorPruningOptions) {
    this.#env = env;
    this.#options = options;
    options.records.onWriter = (entry) => this.#notice(entry);
  }

  [Symbol.dispose](): void {
    this.#options.records.onWriter = undefined;
    this.#timer?.[Symbol.dispose]();
  }

  #notice(entry: Entry): void {
    const actorsMax = SPARE_ACTORS + 2 * this.#options.members.others.size;
    if (writersOf(entry).length <= actorsMax || this.#candidates.size >= KEYS_MAX) return;
    const { namespace, key } = entry;
    if (this.#candidates.has(nameOf(entry)) || isAboutShares(namespace)) return;
    const spent = spentOf(entry);
    if (spent.actors.length < actorsMax) return;
    this.#candidates.set(nameOf(entry), { namespace, key, spent, sinceMs: this.#env.clock.wall() });
    this.#timer ??= this.#schedule();
  }

  /** Once started, the timer never stops, because `SyncHorizon` treats a gap between calls as a pause. */
  #schedule(): Disposable {
    return after(this.#env, TICK_MS, () => {
      this.#retire(this.#options.horizon.heardUntilMs() - SETTLE_MS);
      this.#timer = this.#schedule();
    });
  }

  #retire(untilMs: number): void {
    const due: Candidate[] = [];
    for (const [name, candidates] of this.#candidates) {
      if (candidates.sinceMs > untilMs || due.length === KEYS_AT_ONCE) break;
      this.#candidates.delete(name);
      due.push(candidates);
    }
    this.#options.records.retire(due);
  }
}
