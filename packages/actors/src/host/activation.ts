/**
 * An actor in memory, and its output gate.
 *
 * `record` reflects every finished turn, so the next turn may run on changes that are not committed yet. Nothing that
 * depends on them may leave the process before they are: responses and outgoing calls wait in `whenDurable`. All turns
 * that finish during one commit share the next.
 */
import { type ActorWrite, EngineError } from '@quorate/engines';
import type { Values } from '@quorate/engines/internal';
import type { CallId, Outcome, Response } from '../runtime/messages.ts';
import { type ActorRecord, dueTimeOf, NONE, type OutboxMessage, type SideRow, type StoredState } from './record.ts';
import { decodeRecord, encodeRecord, encodeSideRow } from './rows.ts';
import type { OwnedShard } from './shards.ts';
import { withoutExpired } from './turns/receipts.ts';
import { UnsavedOutcomes } from './turns/unsaved-outcomes.ts';

/** Receives undefined once the changes are committed, or else the response that replaces whatever has waited. */
export type Waiter = (failure: Response | undefined) => void;

/** The changes that go into one commit. */
interface Changes {
  readonly waiters: Waiter[];
  sideRows: Map<string, ActorWrite> | undefined;
  codecFailure?: unknown;
}

interface Snapshot extends Changes {
  readonly state: StoredState | undefined;
  readonly outbox: readonly OutboxMessage[];
  readonly write: ActorWrite;
}

/** A turn waits for a commit beyond these, so that the writes of one actor always fit into one. */
const SIDE_ROWS_MAX = 24;
const SIDE_BYTES_MAX = 256 * 1024;

export class Activation {
  readonly key: string;
  readonly number: number;
  /** Unique in this process. An actor's next activation may begin before the scheduler has stopped this one. */
  readonly name: string;
  readonly shard: OwnedShard;
  phase: 'loading' | 'active' | 'stopping' | 'ended' = 'loading';
  record!: ActorRecord;
  committedState: StoredState | undefined;
  committedOutbox: readonly OutboxMessage[] = NONE;
  /** The size of the stored row. */
  sizeBytes = 0;
  /** Requests that have been delivered and have no response yet. */
  inFlight = 0;
  /** Requests since the statistics were last taken. */
  calls = 0;
  /** The turn in progress, if its handler is awaiting something. */
  waitingTurn: { abandon(): void } | undefined;
  unsavedOutcomes: UnsavedOutcomes | undefined;
  readonly #values: Values;
  #stateCommits = 0;
  #dueAt: number | undefined;
  #unsaved: Changes | undefined;
  #committing: Snapshot | undefined;
  #failure: Response | undefined;

  constructor(values: Values, key: string, number: number, shard: OwnedShard) {
    this.#values = values;
    this.key = key;
    this.number = number;
    this.name = `${key}#${number}`;
    this.shard = shard;
  }

  /** Identifies `committedState` among all states that this actor has had in any process. */
  get version(): string {
    return `${this.shard.generation}.${this.number}.${this.#stateCommits}`;
  }

  /** The number of rows that the next commit writes. */
  get writeCount(): number {
    return 1 + (this.#unsaved?.sideRows?.size ?? 0);
  }

  get hasRoomForSideRows(): boolean {
    const writes = this.#unsaved?.sideRows;
    if (writes === undefined) return true;
    let sizeBytes = 0;
    for (const { value } of writes.values()) sizeBytes += value?.length ?? 0;
    return writes.size < SIDE_ROWS_MAX && sizeBytes < SIDE_BYTES_MAX;
  }

  /** Throws if the row cannot be decoded. */
  loaded(row: string | undefined): void {
    this.record = decodeRecord(this.#values, 'decode', this.key, row);
    this.committedState = this.record.state;
    this.committedOutbox = this.record.outbox;
    this.sizeBytes = row?.length ?? 0;
    this.#dueAt = dueTimeOf(this.record);
    this.phase = 'active';
  }

  /** Notes that `record` has changed. */
  changed(): void {
    this.#unsaved ??= { waiters: [], sideRows: undefined };
  }

  /** Notes the outcome of a call that has changed nothing, if its caller orders its calls. */
  noteUnsaved(id: CallId, outcome: Outcome): void {
    if (id.after === undefined) return;
    this.unsavedOutcomes ??= new UnsavedOutcomes();
    this.unsavedOutcomes.add(id, outcome);
  }

  /** Counts a response. */
  responded(): void {
    this.inFlight -= 1;
    if (this.inFlight === 0 && this.unsavedOutcomes?.isWorthKeeping === false) this.unsavedOutcomes = undefined;
  }

  /** @param previous The row as it was last read or set. */
  setSideRow(key: string, row: SideRow | undefined, previous: SideRow | undefined): void {
    this.changed();
    const unsaved = this.#unsaved!;
    unsaved.sideRows ??= new Map();
    const { previousDueAt } = unsaved.sideRows.get(key) ?? { previousDueAt: previous?.until };
    try {
      unsaved.sideRows.set(key, {
        key,
        value: row && encodeSideRow(this.#values, row),
        dueAt: row?.until,
        previousDueAt,
      });
    } catch (error) {
      // The turn has changed the record, which must not be committed without this row.
      unsaved.codecFailure = error;
    }
  }

  /** The latest write to a side row, if it is not committed yet. */
  pendingWrite(key: string): ActorWrite | undefined {
    return this.#unsaved?.sideRows?.get(key) ?? this.#committing?.sideRows?.get(key);
  }

  /** Calls `waiter` when all changes so far are committed, which may be immediately. Waiters are called in order. */
  whenDurable(waiter: Waiter): void {
    const changes = this.#unsaved ?? this.#committing;
    if (changes === undefined || this.#failure !== undefined) waiter(this.#failure);
    else changes.waiters.push(waiter);
  }

  /** Starts a commit of the unsaved changes. The previous one must have ended. Throws if the codec fails. */
  snapshot(now: number): ActorWrite[] {
    const { record } = this;
    const { waiters, sideRows, codecFailure } = this.#unsaved!;
    if (codecFailure !== undefined) throw codecFailure;
    record.receipts = withoutExpired(record.receipts, now);
    const write = {
      key: this.key,
      value: encodeRecord(this.#values, record),
      dueAt: dueTimeOf(record),
      previousDueAt: this.#dueAt,
    };
    this.#committing = { waiters, sideRows, state: record.state, outbox: record.outbox, write };
    this.#unsaved = undefined;
    return sideRows === undefined ? [write] : [write, ...sideRows.values()];
  }

  /** Ends the commit that `snapshot` has started. Returns the waiters, which the caller must call. */
  committed(): readonly Waiter[] {
    const { state, outbox, write, waiters } = this.#committing!;
    this.#committing = undefined;
    if (state !== this.committedState) this.#stateCommits += 1;
    this.committedState = state;
    this.committedOutbox = outbox;
    this.sizeBytes = write.value?.length ?? 0;
    this.#dueAt = write.dueAt;
    return waiters;
  }

  /** The error for a handler that outlives this activation. */
  lostError(): EngineError {
    return new EngineError('lease-lost', `this process no longer hosts ${this.key}`);
  }

  /** Discards the uncommitted changes. Everything that waits for them, now or later, receives `failure`. */
  end(failure: Response): void {
    const waiters = [...(this.#committing?.waiters ?? NONE), ...(this.#unsaved?.waiters ?? NONE)];
    this.phase = 'ended';
    this.#failure = failure;
    for (const waiter of waiters) waiter(failure);
    this.waitingTurn?.abandon();
  }
}
