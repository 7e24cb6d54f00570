/**
 * The core's replicated state machine. Members that have applied the same entries have equal states, down to the bytes
 * of their snapshots.
 *
 * A command with a session and a sequence number is applied once; a duplicate is answered from the session table. The
 * least recently used sessions are evicted when there are more than `SESSIONS_MAX`, or their responses exceed
 * `SESSION_REPLIES_BYTES_MAX`. A request in an evicted session fails with `session-expired`. Sessions never expire by
 * time.
 */
import { ByteReader, BytesError } from '@quorate/patterns/base';
import { malformed } from '../../protocol/codec/malformed.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type {
  Alarm,
  MemberRecord,
  RangeRequest,
  RangeResponse,
  WatchMessage,
  WatchRequest,
} from '../../protocol/requests.ts';
import { checkRange } from '../../protocol/validation.ts';
import type { Proposal, StateMachine } from '../../raft/types.ts';
import type { WatchHandle } from '../core.ts';
import type { StateView } from '../state-view.ts';
import { applyCommand } from './commands.ts';
import { readLongRange, readRange, takesLong } from './range.ts';
import type { Lease, LeaseListener } from './replicated-leases.ts';
import type { ReplicatedUsers } from './replicated-users.ts';
import { Reply } from './reply.ts';
import { copyChunks, foundingChunks } from './snapshot-copies.ts';
import { readSnapshot } from './snapshot-reader.ts';
import { storedUsers } from './snapshot-users.ts';
import { freezeState, snapshotChunks } from './snapshot-writer.ts';
import { CoreState } from './state.ts';
import { hashKeySpace, type StateHash } from './state-hash.ts';
import { WatchHub } from './watch-hub.ts';

/** Receives the responses to a batch of commands on the node that proposed it. */
export interface CoreProposal extends Proposal {
  /** Called once for each command of the batch, in order, while the entry is applied. */
  reply(commandIndex: number, reply: Reply): void;
}

export interface CoreMachineOptions {
  /** Notified when leases are granted and revoked. */
  readonly leases?: LeaseListener;
  /**
   * Called when there is background work although nothing was applied, such as a new watch. Call `work` later, not from
   * this callback.
   */
  readonly wake?: () => void;
}

/** The number of compacted versions freed per call of `work`, which takes about a millisecond. */
const PRUNE_SLICE = 2048;

export class CoreMachine implements StateMachine {
  readonly #leaseListener: LeaseListener | undefined;
  readonly #wake: () => void;
  readonly #hub: WatchHub;
  #state: CoreState = new CoreState();

  constructor(options: CoreMachineOptions = {}) {
    this.#leaseListener = options.leases;
    this.#wake = options.wake ?? (() => {});
    this.#hub = new WatchHub(this.#state.space, this.#wake);
    this.#state.leases.listener = this.#leaseListener;
  }

  /** The index of the last entry applied. */
  get appliedIndex(): number {
    return this.#state.appliedIndex;
  }

  get revision(): number {
    return this.#state.space.revision;
  }

  /** The compact revision, or −1 if nothing was ever compacted. */
  get compactRevision(): number {
    return this.#state.space.compactRevision;
  }

  /** The size of keys, values and their overhead, which counts against the quota. Equal on all members. */
  get sizeBytes(): number {
    return this.#state.space.sizeBytes;
  }

  /** The bytes that compacting to this revision would subtract from `sizeBytes`. */
  bytesBelow(revision: number): number {
    return this.#state.space.bytesBelow(revision);
  }

  /** The bytes allocated for values on this member, including space that has not been reclaimed yet. */
  get valueBytes(): number {
    return this.#state.space.arenaBytes;
  }

  get alarms(): readonly Alarm[] {
    return this.#state.alarms;
  }

  get members(): readonly MemberRecord[] {
    return [...this.#state.members.values()];
  }

  /** The term whose leader is responsible for lease expiry. See `LeaseEpochCommand`. */
  get leaseEpoch(): number {
    return this.#state.leases.epoch;
  }

  /** The protocol version that all members support. See `CommonVersionCommand`. */
  get commonVersion(): number {
    return this.#state.commonVersion;
  }

  /** Users, roles, and whether authentication is enabled. */
  get users(): ReplicatedUsers {
    return this.#state.users;
  }

  get leases(): Iterable<Lease> {
    return this.#state.leases.all();
  }

  get sessionCount(): number {
    return this.#state.sessions.size;
  }

  get watcherCount(): number {
    return this.#hub.size;
  }

  lease(id: number): Lease | undefined {
    return this.#state.leases.get(id);
  }

  /**
   * Applies a batch of commands. `data` must never be modified afterwards, because values keep pointing into it. A
   * malformed entry yields the same error on all members.
   */
  apply(index: number, data: Uint8Array, local: Proposal | undefined): void {
    const proposal = local as CoreProposal | undefined;
    const state = this.#state;
    state.appliedIndex = index;
    const reader = new ByteReader(data);
    for (let nth = 0; reader.remaining > 0; nth++) {
      let reply: Reply;
      try {
        const length = reader.count();
        const start = reader.offset;
        reader.skip(length);
        reply = applyCommand(state, data, start, start + length);
      } catch (error) {
        if (!(error instanceof BytesError)) throw error;
        proposal?.reply(nth, Reply.of(malformed('batch', error) as CoreError));
        return;
      }
      proposal?.reply(nth, reply);
    }
  }

  /** Delivers the changes of this turn's entries to watchers. */
  applied(_index: number): void {
    if (this.work()) this.#wake();
  }

  /** Runs one slice of background work: watch delivery and freeing compacted versions. Returns whether more remains. */
  work(): boolean {
    const behind = this.#hub.flush();
    const prunable = this.#state.space.prune(PRUNE_SLICE);
    return behind || prunable;
  }

  /**
   * Reads this member's state. The response points into the state, so encode it or copy it with `plainResponse` before
   * the event-loop turn ends.
   */
  range(request: RangeRequest): RangeResponse | CoreError {
    const rejection = checkRange(request);
    if (rejection !== undefined) return rejection;
    if (this.#state.hasAlarm('corrupt')) return coreError('corrupt');
    return readRange(this.#state.space, request);
  }

  /** Whether `range` would block the event loop for too long. Use `longRange` then. */
  takesLong(request: RangeRequest): boolean {
    return takesLong(this.#state.space, request);
  }

  /** Like `range`, but in slices. See `readLongRange`. */
  *longRange(request: RangeRequest, copies: boolean): Generator<undefined, RangeResponse | CoreError> {
    const rejection = checkRange(request);
    if (rejection !== undefined) return rejection;
    if (this.#state.hasAlarm('corrupt')) return coreError('corrupt');
    return yield* readLongRange(this.#state.space, request, copies);
  }

  watch(request: WatchRequest, deliver: (message: WatchMessage) => void): WatchHandle {
    return this.#hub.watch(request, deliver);
  }

  /** Hashes the key space in slices. See `hashKeySpace`. */
  hash(revision: number): Generator<undefined, StateHash | CoreError> {
    return hashKeySpace(this.#state.space, revision);
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return snapshotChunks(freezeState(this.#state));
  }

  /** Streams a backup: a snapshot without the token signing key. */
  copy(): AsyncIterable<Uint8Array> {
    return copyChunks(this.#state);
  }

  /** Returns a consistent view in O(leases + users). Dispose of it soon, because no memory is freed while it exists. */
  freeze(): StateView {
    const { space, leases, appliedIndex, users } = this.#state;
    const frozen = space.freeze();
    return {
      revision: frozen.revision,
      compactRevision: frozen.compactRevision,
      placesFrom: space.placesFrom,
      appliedIndex,
      leases: Array.from(leases.all(), ({ id, ttlSeconds }) => ({ id, ttlSeconds })),
      storedUsers: storedUsers(users),
      inForce: (revision) => frozen.inForce(revision),
      changes: () => frozen.changes(),
      [Symbol.dispose]: () => frozen.release(),
    };
  }

  /** Streams the state for a new cluster that starts at `appliedIndex`. See `foundingSnapshot`. */
  foundingSnapshot(appliedIndex: number): AsyncIterable<Uint8Array> {
    return foundingChunks(this.#state, appliedIndex);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const state = await readSnapshot(chunks);
    state.leases.listener = this.#leaseListener;
    this.#state = state;
    this.#hub.rebase(state.space);
    this.#wake();
  }
}
