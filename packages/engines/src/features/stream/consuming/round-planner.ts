/** Decides what a round of a consumer writes: the outcomes of its finished batches, and its next claims. */
import type { StreamWrite } from '../../../ports/stream-store.ts';
import {
  type Cursor,
  type Group,
  type Request,
  renewalsOf,
  type Snapshot,
  type Versioned,
} from '../storage/records.ts';
import type { Admission } from './admission.ts';
import type { ConsumerConfig } from './batch.ts';
import { byLastServed, type Candidate, claimableAtMs, claimed, gatheringMs, isLone } from './claims.ts';
import type { ConsumerState } from './consumer-state.ts';
import type { KnownCursors } from './known-cursors.ts';
import { mustShare, requestWrites } from './sharing.ts';

/** The pause before retrying the write of a cursor that an open transaction has locked. */
const BLOCKED_MS = 250;

/** A planned write of a cursor. If the new value has a claim, a successful write starts a batch. */
export interface Change {
  readonly cursor: Versioned<Cursor>;
  readonly permission?: Disposable | undefined;
}

export class RoundPlanner<Tx> {
  readonly #config: ConsumerConfig<Tx>;
  readonly #state: ConsumerState<Tx>;
  readonly #cursors: KnownCursors;
  readonly #admission: Admission;
  /** By partition: the version of a cursor that could not be written, and when to try it again. */
  readonly #blocked = new Map<number, { readonly version: number; readonly until: number }>();

  constructor(config: ConsumerConfig<Tx>, state: ConsumerState<Tx>, cursors: KnownCursors, admission: Admission) {
    this.#config = config;
    this.#state = state;
    this.#cursors = cursors;
    this.#admission = admission;
  }

  plan(snapshot: Snapshot, group: Group): { changes: Change[]; others: StreamWrite[]; wakes: boolean } {
    const { log, settings } = this.#config;
    const [{ nowMs }, offsets] = [snapshot.state, snapshot.plannedOffsets];
    const changes = new Map<number, Change>();
    const unread: Candidate[] = [];
    for (const stored of this.#cursors.all(group)) {
      const cursor = this.#settled(stored);
      if (cursor === undefined) continue;
      if (cursor !== stored) changes.set(cursor.slot, { cursor });
      if (!snapshot.isBehind(cursor)) {
        if (cursor.value.offset < offsets[cursor.slot]! && !group.isPaused) unread.push(cursor);
      } else if (this.#isCurrent(cursor))
        this.#state.warn('has fallen behind keepMaxMs and has missed events: seek or skip');
    }
    const free = unread.filter((cursor) => this.#isClaimable(cursor, nowMs));
    // Waiting for more events makes batches fuller, and so saves requests. Do not wait on an in-process backend.
    // Requests cost nothing there, and the delay would force tests with fake timers to advance the clock.
    const gathers = log.context.backend.isInProcess !== true && !isLone(free, offsets);
    const ready = byLastServed(gathers ? free.filter((cursor) => this.#hasGathered(cursor, snapshot)) : free);
    const request = snapshot.record<Request>(renewalsOf(group.name), offsets.length);
    const most = Math.min(this.#state.room, ready.length);
    const shares =
      most === ready.length && most > 0 && mustShare(request.value, this.#state.id, this.#state.running + most, nowMs);
    let claims = 0;
    for (const cursor of ready) {
      if (claims === most - Number(shares)) break;
      const through = Math.min(offsets[cursor.slot]!, cursor.value.offset + settings.sizeMax);
      const value = claimed(cursor.value, { consumer: this.#state.id, nowMs, ttlMs: settings.ttlMs, through });
      const permission = this.#admission.admit(cursor.slot, value.crashes ?? 0, settings.ttlMs);
      if (permission === undefined) continue;
      changes.set(cursor.slot, { cursor: { ...cursor, value }, permission });
      claims += 1;
    }
    // This consumer has left a partition unclaimed, because another one asked for it in `request`. That consumer may
    // have died, so schedule a round for when its request expires.
    if (shares) this.#state.isDue(request.value!.untilMs - nowMs);
    const demand = {
      consumer: this.#state.id,
      held: this.#state.running + claims,
      wanted: this.#state.room > claims ? unread : [],
      nowMs,
    };
    const others = requestWrites(log.context.env, settings, request, demand);
    const wakes = changes.size > claims && ready.length > claims && (shares || !this.#state.isWorking);
    return { changes: [...changes.values()], others, wakes };
  }

  /**
   * Handles a write that the store has refused. Usually another consumer wrote the cursor first, and the next round
   * loads its new version. If the version is unchanged, the cursor is locked, and is left alone for `BLOCKED_MS`.
   */
  onConflict({ cursor, permission }: Change): void {
    permission?.[Symbol.dispose]();
    this.#blocked.set(cursor.slot, { version: cursor.version, until: this.#state.now + BLOCKED_MS });
    this.#cursors.suspect(cursor.slot);
    this.#state.roundAt = Number.NEGATIVE_INFINITY;
  }

  /**
   * Returns the cursor that this round uses for a partition. If the partition's batch has finished, that is the batch's
   * outcome. Otherwise it is `stored`, with any claim of this consumer removed.
   *
   * Returns undefined while the batch is running, or while the cursor is in `#blocked`. If a running batch has lost its
   * claim, this method also interrupts the batch.
   */
  #settled(stored: Versioned<Cursor>): Versioned<Cursor> | undefined {
    const batch = this.#state.batches.get(stored.slot);
    const isHeld = batch?.cursor.version === stored.version && batch.cursor.value.epoch === stored.value.epoch;
    if (batch !== undefined && batch.outcome === undefined) {
      if (!isHeld) batch.lose();
      return undefined;
    }
    if (!isHeld) this.#state.batches.delete(stored.slot);
    const blocked = this.#blocked.get(stored.slot);
    if (blocked?.version === stored.version && !this.#state.isDue(blocked.until - this.#state.now)) return undefined;
    if (isHeld) return { ...stored, value: batch.outcome! };
    // This consumer has no batch for the cursor, so a claim in its name is unused, and is released. Such a claim
    // remains if a seek rewrote the cursor while a batch was running, or if the store's response to the claim was lost.
    return stored.value.claim?.consumer === this.#state.id
      ? { ...stored, value: { ...stored.value, claim: undefined } }
      : stored;
  }

  /** Returns whether the cursor was loaded in this round. If it was not, this schedules a round that loads it. */
  #isCurrent({ slot }: Candidate): boolean {
    if (this.#cursors.isFresh(slot)) return true;
    this.#cursors.doubt('unread');
    this.#state.roundAt = Number.NEGATIVE_INFINITY;
    return false;
  }

  #isClaimable(cursor: Candidate, nowMs: number): boolean {
    if (!this.#state.isDue(claimableAtMs(cursor.value, this.#state.id) - nowMs)) return false;
    // Taking over an expired claim needs a fresh load. Its holder may have renewed it, and a renewal is a separate
    // record, so the conditional write of the cursor would not notice.
    return cursor.value.claim === undefined || this.#isCurrent(cursor);
  }

  #hasGathered({ slot, value }: Candidate, { state, plannedOffsets }: Snapshot): boolean {
    const waitMs = gatheringMs(value, plannedOffsets[slot]! - value.offset, this.#config.settings.sizeMax, state.nowMs);
    if (waitMs > 0 && this.#state.gathersUntil < this.#state.now) this.#state.gathersUntil = this.#state.now + waitMs;
    return this.#state.isDue(waitMs);
  }
}
