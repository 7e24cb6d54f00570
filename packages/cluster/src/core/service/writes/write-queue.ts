/**
 * Batches all of a node's writes in one event-loop turn into one log entry (Joshi, "Patterns of Distributed Systems",
 * Request Batch and Singular Update Queue). Each command is copied once, into the entry.
 *
 * The leader proposes the entry, and any other node forwards it. Without a leader, writes are refused; retrying is up
 * to the caller.
 */
import type { Env, Tasks } from '@quorate/env';
import { ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { CoreError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import { ENTRY_BYTES_MAX } from '../../../raft/index.ts';
import type { RaftGroup } from '../../../raft/types.ts';
import type { LeaderView } from '../leader/leader-view.ts';
import { WriteBatch, type WriteSink } from './write-batch.ts';

/** An entry is closed at this size, so that a follower can process one while the next is in flight. */
const ENTRY_BYTES_SOFT: number = 512 * 1024;
/** Leaves room for the rest of an open entry. Network clients have a lower limit; callers in this process do not. */
const COMMAND_BYTES_MAX: number = ENTRY_BYTES_MAX - 2 * ENTRY_BYTES_SOFT;
/** Maximum number of writes in flight across all clients. More are refused with `too-many-requests`. */
const WRITES_IN_FLIGHT_MAX = 131_072;
/** Matches the Raft group's limit on uncommitted bytes, beyond which it refuses every client. */
const WRITE_BYTES_IN_FLIGHT_MAX: number = 64 * 1024 * 1024;
/** The share of those limits available to clients with many writes in flight. The rest is reserved for the others. */
const HEAVY_CLIENT_SHARE = 7 / 8;
/** A client with at most this many requests and bytes in flight may use the reserve. */
const FEW_REQUESTS = 1024;
const FEW_BYTES: number = 1024 * 1024;

export class WriteQueue {
  /** The number of applied writes, and the sum of their latencies. */
  readonly totals: { writes: number; writeMs: number } = { writes: 0, writeMs: 0 };
  readonly #clock: Env['clock'] | undefined;
  readonly #tasks: Tasks;
  readonly #group: RaftGroup;
  readonly #view: LeaderView;
  readonly #forward: (leader: NodeId, payload: Uint8Array, batch: WriteBatch) => void;
  readonly #ended: (() => void) | undefined;
  readonly #writer: ByteWriter = new ByteWriter(64 * 1024);
  /** The entry being built, whose bytes are in `#writer`. */
  #open: WriteBatch | undefined;
  /** A size estimate from the previous entry, so that the buffer need not grow and be copied. */
  #expectedBytes = 0;
  #stopped = false;
  /** The number of writes that were refused or have an unknown outcome. */
  failed = 0;
  #inFlight = 0;
  #bytesInFlight = 0;

  constructor(parts: {
    /** Without a clock, latencies count as zero. */
    readonly clock?: Env['clock'];
    readonly tasks: Tasks;
    readonly group: RaftGroup;
    readonly view: LeaderView;
    /** Forwards an entry to the leader, and must report the outcome to the batch. */
    readonly forward: (leader: NodeId, payload: Uint8Array, batch: WriteBatch) => void;
    /** Called when an entry has been applied, or refused. */
    readonly ended?: () => void;
  }) {
    this.#clock = parts.clock;
    this.#tasks = parts.tasks;
    this.#group = parts.group;
    this.#view = parts.view;
    this.#forward = parts.forward;
    this.#ended = parts.ended;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  get bytesInFlight(): number {
    return this.#bytesInFlight + this.#writer.length;
  }

  /**
   * Whether a client with this many requests and bytes in flight may send more. A client that floods the queue is
   * refused before it is full.
   */
  hasRoomFor(requests: number, bytes: number): boolean {
    if (requests <= FEW_REQUESTS && bytes <= FEW_BYTES) return true;
    return (
      this.#inFlight < WRITES_IN_FLIGHT_MAX * HEAVY_CLIENT_SHARE &&
      this.bytesInFlight < WRITE_BYTES_IN_FLIGHT_MAX * HEAVY_CLIENT_SHARE
    );
  }

  /** Queues an encoded command, or returns the reason why it is refused. */
  add(bytes: Uint8Array, sink: WriteSink, tag: number): CoreError | undefined {
    if (this.#stopped) return coreError('stopped');
    if (bytes.length > COMMAND_BYTES_MAX)
      return coreError('request-too-large', {
        detail: `the request has ${bytes.length} bytes, and at most ${COMMAND_BYTES_MAX} are allowed`,
      });
    if (this.#inFlight >= WRITES_IN_FLIGHT_MAX || this.bytesInFlight >= WRITE_BYTES_IN_FLIGHT_MAX) {
      return coreError('too-many-requests');
    }
    const batch = this.#open ?? this.#begin();
    this.#writer.bytes(bytes);
    batch.add(sink, tag);
    this.#inFlight += 1;
    // A full entry is still submitted at the end of the turn. Later commands start a new one.
    if (this.#writer.length >= ENTRY_BYTES_SOFT) this.#close(batch);
    return undefined;
  }

  /** Opens an entry. At the end of the turn the leader proposes it, or a follower forwards it. */
  #begin(): WriteBatch {
    const openedMs = this.#clock?.monotonic() ?? 0;
    const batch = new WriteBatch((settled) => this.#settled(settled, openedMs));
    this.#open = batch;
    this.#writer.reserve(this.#expectedBytes);
    if (this.#view.leads) this.#group.propose(() => this.#close(batch), batch);
    else this.#tasks.defer(() => this.#passOn(batch));
    return batch;
  }

  #passOn(batch: WriteBatch): void {
    const payload = this.#close(batch);
    const { leader } = this.#view;
    if (leader === undefined) batch.fail(coreError('no-leader'), undefined);
    // This node may have become the leader during the turn.
    else if (this.#view.leads) this.#group.propose(payload, batch);
    else this.#forward(leader, payload, batch);
  }

  /** Closes the entry and returns its bytes. Idempotent. */
  #close(batch: WriteBatch): Uint8Array {
    if (batch.payload !== undefined) return batch.payload;
    const payload = this.#writer.take();
    batch.payload = payload;
    this.#bytesInFlight += payload.length;
    this.#expectedBytes = Math.ceil(payload.length * 1.125);
    this.#open = undefined;
    return payload;
  }

  #settled(batch: WriteBatch, openedMs: number): void {
    // The entry may have been refused before it was closed.
    this.#bytesInFlight -= this.#close(batch).length;
    this.#inFlight -= batch.count;
    if (batch.failed) this.failed += batch.count;
    else {
      this.totals.writes += batch.count;
      this.totals.writeMs += batch.count * ((this.#clock?.monotonic() ?? 0) - openedMs);
    }
    this.#ended?.();
  }

  /** Refuses new writes. Those in flight fail when the Raft group stops. */
  stop(): void {
    this.#stopped = true;
  }
}
