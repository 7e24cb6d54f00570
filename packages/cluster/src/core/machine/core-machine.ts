/**
 * The core's replicated state machine. Members that have applied the same entries have equal states, down to the bytes
 * of their snapshots.
 *
 * A command with a session and a sequence number is applied once; a duplicate is answered from the session table. The
 * least recently used sessions are evicted when there are more than `SESSIONS_MAX`, or their responses exceed
 * `SESSION_REPLIES_BYTES_MAX`. A request in an evicted session fails with `session-expired`. Sessions never expire by
 * time.
 *
 * A command that touches many keys is applied in slices, between which clients are served. Its versions carry the next
 * revision, which no reader or watcher sees until the command commits it.
 */
import { ByteReader, BytesError } from '@quorate/patterns/base';
import { malformed } from '../../protocol/codec/malformed.ts';
import type { EpochRecord } from '../../protocol/epoch-records.ts';
import { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type {
  Alarm,
  MemberRecord,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  WatchMessage,
  WatchRequest,
} from '../../protocol/requests.ts';
import type { RevisionGap } from '../../protocol/revision-gaps.ts';
import { checkRange, checkTxnTotal } from '../../protocol/validation.ts';
import type { Proposal, StateMachine } from '../../raft/types.ts';
import type { WatchHandle } from '../core.ts';
import type { StateView } from '../state-view.ts';
import type { ReplicatedUsers } from './auth/replicated-users.ts';
import { applyCommand } from './commands.ts';
import { plainKeyValue } from './keys/stored-version.ts';
import { copyCost, encodedBytesInSlices, encodeInSlices, responseCost } from './large-responses.ts';
import { leaseKeys } from './leases/lease-keys.ts';
import type { Lease, LeaseListener } from './leases/replicated-leases.ts';
import { isPointRead, readPoint, readRange } from './range.ts';
import { Reply } from './reply.ts';
import { copyChunks, foundingChunks } from './snapshots/snapshot-copies.ts';
import { readSnapshot } from './snapshots/snapshot-reader.ts';
import { storedUsers } from './snapshots/snapshot-users.ts';
import { freezeState, snapshotChunks } from './snapshots/snapshot-writer.ts';
import { CoreState } from './state.ts';
import { hashKeySpace, type StateHash } from './state-hash.ts';
import { checkComparisons } from './txn.ts';
import { WatchHub } from './watch-hub.ts';
import { Cost, mapInSlices, runToEnd, SLICE_UNITS, type Sliced, WorkMeter } from './work-meter.ts';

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
  /** The amount of work between yields to the event loop. Tests lower it, to slice small requests too. */
  readonly sliceUnits?: number | undefined;
}

/** The number of compacted versions freed per call of `work`, which takes about a millisecond. */
const PRUNE_SLICE = 2048;

/** A read's first slice is this share of a full one, because many reads can start in one event-loop turn. */
const FIRST_READ_SLICE = 1 / 4;

export class CoreMachine implements StateMachine {
  readonly #leaseListener: LeaseListener | undefined;
  readonly #wake: () => void;
  readonly #hub: WatchHub;
  readonly #sliceUnits: number;
  #state: CoreState = new CoreState();

  constructor(options: CoreMachineOptions = {}) {
    this.#leaseListener = options.leases;
    this.#wake = options.wake ?? (() => {});
    this.#sliceUnits = options.sliceUnits ?? SLICE_UNITS;
    this.#hub = new WatchHub(this.#state.space, this.#wake, this.#sliceUnits);
    this.#state.meter = new WorkMeter(this.#sliceUnits);
    this.#state.leases.listener = this.#leaseListener;
  }

  /** The index of the last entry that has been applied completely. */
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

  /** The revisions that restores have skipped, unless they have been compacted since. */
  get revisionGaps(): readonly RevisionGap[] {
    return this.#state.space.gaps;
  }

  /** Whether the state was restored, and its revision has not been raised yet. See `SkipRevisionsCommand`. */
  get hasOpenGap(): boolean {
    return this.#state.space.hasOpenGap;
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

  epochRecord(name: string): EpochRecord | undefined {
    return this.#state.epochs.get(name);
  }

  get leaseIds(): readonly number[] {
    return this.#state.leases.ids();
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
    runToEnd(this.applyInSlices(index, data, local));
  }

  /** Like `apply`, but yields between slices. Run it to its end before applying anything else. */
  *applyInSlices(index: number, data: Uint8Array, local: Proposal | undefined): Generator<undefined, void> {
    const proposal = local as CoreProposal | undefined;
    const state = this.#state;
    const { meter, users } = state;
    const wasProtected = users.enabled;
    meter.nextSlice();
    const reader = new ByteReader(data);
    for (let nth = 0; reader.remaining > 0; nth++) {
      let reply: Reply | Sliced<Reply>;
      try {
        const length = reader.count();
        const start = reader.offset;
        reader.skip(length);
        reply = applyCommand(state, data, start, start + length, proposal !== undefined);
      } catch (error) {
        if (!(error instanceof BytesError)) throw error;
        reader.skip(reader.remaining);
        reply = Reply.of(malformed('batch', error) as CoreError);
      }
      if (!(reply instanceof Reply)) reply = yield* reply;
      const isLast = reader.remaining === 0;
      if (isLast) state.appliedIndex = index;
      proposal?.reply(nth, reply);
      // `SigningKeyRotation` disables and re-enables authentication in one entry. No request may run in between.
      if (meter.spend(Cost.command) && !isLast && (users.enabled || !wasProtected)) yield meter.nextSlice();
    }
    state.appliedIndex = index;
  }

  /** Delivers the changes of this turn's entries to watchers. */
  applied(_index: number): void {
    if (this.work()) this.#wake();
  }

  /** Runs one slice of background work: watch delivery and freeing compacted versions. Returns whether more remains. */
  work(): boolean {
    const behind = this.#hub.flush();
    const prunable = !this.#hub.holdsVersions && this.#state.space.prune(PRUNE_SLICE);
    return behind || prunable;
  }

  /**
   * Reads this member's state. The response points into the state, so encode it or copy it with `plainResponse` before
   * the event-loop turn ends.
   */
  range(request: RangeRequest): RangeResponse | CoreError {
    const { space } = this.#state;
    if (isPointRead(request)) return this.#checkRead(request) ?? readPoint(space, request, space.revision);
    return runToEnd(this.longRange(request, false));
  }

  /** Whether `range` could block the event loop for too long. Use `longRange` then. */
  takesLong(request: RangeRequest): boolean {
    return !isPointRead(request);
  }

  /**
   * Like `range`, but yields between slices. The response reflects the state when the first slice ran.
   *
   * With `copies`, the caller owns the keys and values; otherwise they are valid until the event-loop turn ends. Run
   * the generator to its end or call `return`.
   */
  longRange(request: RangeRequest, copies: boolean): Generator<undefined, RangeResponse | CoreError> {
    return this.#read(request, (response, meter) => withKeys(response, copies, meter));
  }

  /**
   * Like `longRange`, for a response that is going to be encoded. `checkSize` receives a slight underestimate of its
   * size first, and may refuse it. The reply is valid until the event-loop turn ends.
   */
  rangeReply(
    request: RangeRequest,
    checkSize: (bytes: number) => CoreError | undefined,
  ): Generator<undefined, Reply | CoreError> {
    return this.#read(request, (response, meter) => replyOf(response, checkSize, meter));
  }

  /** Returns a slight underestimate of the encoded size of a range, in slices. */
  rangeBytes(request: RangeRequest): Generator<undefined, number | CoreError> {
    return this.#read(request, ({ kvs }, meter) => encodedBytesInSlices(kvs, meter));
  }

  /** Reads a range and passes it to `finish`. No version is freed until that returns. */
  *#read<T>(
    request: RangeRequest,
    finish: (response: RangeResponse, meter: WorkMeter) => Sliced<T>,
  ): Sliced<T | CoreError> {
    const rejection = this.#checkRead(request);
    if (rejection !== undefined) return rejection;
    const { space } = this.#state;
    const meter = this.#readMeter();
    const pinned = space.pin(space.revision);
    try {
      const response = yield* readRange(space, request, space.revision, meter);
      return response instanceof CoreError ? response : yield* finish(response, meter);
    } finally {
      pinned.release();
    }
  }

  #readMeter(): WorkMeter {
    return new WorkMeter(this.#sliceUnits, this.#sliceUnits * FIRST_READ_SLICE);
  }

  #checkRead(request: RangeRequest): CoreError | undefined {
    return checkRange(request) ?? (this.#state.hasAlarm('corrupt') ? coreError('corrupt') : undefined);
  }

  /** Returns a lease's keys in order, as binary strings, in slices. */
  leaseKeys(lease: Lease): Generator<undefined, readonly string[]> {
    return leaseKeys(this.#state.space, lease, this.#readMeter());
  }

  /** Returns an error for a transaction that would take too long to apply. Call it before proposing one. */
  checkTxnCost(request: TxnRequest): CoreError | undefined {
    return checkTxnTotal(request) ?? checkComparisons(this.#state.space, request);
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
  foundingSnapshot(appliedIndex: number, epochs: readonly EpochRecord[] = []): AsyncIterable<Uint8Array> {
    return foundingChunks(this.#state, appliedIndex, epochs);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const state = await readSnapshot(chunks);
    state.leases.listener = this.#leaseListener;
    state.meter = new WorkMeter(this.#sliceUnits);
    this.#state = state;
    this.#hub.rebase(state.space);
    this.#wake();
  }
}

// These are not inline, because V8 creates a prototype for each generator closure, which costs more than a small read.

function* withKeys(response: RangeResponse, copies: boolean, meter: WorkMeter): Sliced<RangeResponse> {
  return copies ? { ...response, kvs: yield* mapInSlices(response.kvs, meter, copyCost, plainKeyValue) } : response;
}

function* replyOf(
  response: RangeResponse,
  checkSize: (bytes: number) => CoreError | undefined,
  meter: WorkMeter,
): Sliced<Reply | CoreError> {
  if (responseCost(response, meter.sliceUnits) <= meter.sliceUnits) return Reply.of(response);
  const rejection = checkSize(yield* encodedBytesInSlices(response.kvs, meter));
  return rejection ?? Reply.encoded(yield* encodeInSlices(response, meter));
}
