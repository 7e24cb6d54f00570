/**
 * All writes of a node, whoever asked for them, gathered per turn of the event loop into one log entry (Joshi, "Patterns of Distributed
 * Systems", Request Batch, Singular Update Queue). The bytes of a command are copied once, from where they came in to the entry.
 *
 * The leader proposes the entry; any other node passes the same bytes on to the leader. Nothing waits here for a leader: without one,
 * writes are refused, and whether to try again is the asker's business.
 */
import type { Env, Tasks } from '@quorate/env';
import { ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import { ENTRY_BYTES_MAX } from '../../raft/index.ts';
import type { RaftGroup } from '../../raft/types.ts';
import type { LeaderView } from './leader-view.ts';
import { WriteBatch, type WriteSink } from './write-batch.ts';

/** An entry is closed when it has grown to this: a follower can then work on one while the next is on its way. */
const ENTRY_BYTES_SOFT: number = 512 * 1024;
/** So that it fits behind whatever an open entry has. Clients over the network are held to less; those within the node are not. */
const COMMAND_BYTES_MAX: number = ENTRY_BYTES_MAX - 2 * ENTRY_BYTES_SOFT;
/** Writes without an outcome yet, of all askers together, beyond which more are refused with `too-many-requests`. */
const WRITES_IN_FLIGHT_MAX = 131_072;
/** The group takes as much that is not committed, and refuses what is more without looking whose it is. */
const WRITE_BYTES_IN_FLIGHT_MAX: number = 64 * 1024 * 1024;
/** What clients may take who have much under way already. The rest is for the others. */
const SHARE_OF_GREEDY = 7 / 8;
/** What is not much. */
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
  /** The entry that is being gathered; its bytes are in the writer. */
  #open: WriteBatch | undefined;
  /** The next entry will be about as long as the last one: its buffer need not grow, which would copy it. */
  #expectedBytes = 0;
  #stopped = false;
  /** Writes that the state machine is not known to have seen. */
  failed = 0;
  #inFlight = 0;
  #bytesInFlight = 0;

  constructor(parts: {
    /** Without a clock, latencies count as zero. */
    readonly clock?: Env['clock'];
    readonly tasks: Tasks;
    readonly group: RaftGroup;
    readonly view: LeaderView;
    /** Passes an entry's bytes on to the leader; the batch must hear the outcome. */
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
   * Whether a client who has so many requests under way here, with so many bytes, may ask for more: one that asks without end is refused before the queue is
   * full, and does not shut out the others.
   */
  hasRoomFor(requests: number, bytes: number): boolean {
    if (requests <= FEW_REQUESTS && bytes <= FEW_BYTES) return true;
    return (
      this.#inFlight < WRITES_IN_FLIGHT_MAX * SHARE_OF_GREEDY &&
      this.bytesInFlight < WRITE_BYTES_IN_FLIGHT_MAX * SHARE_OF_GREEDY
    );
  }

  /** Queues the encoded command `bytes`. Returns a refusal, and then nothing else happens, or undefined. */
  add(bytes: Uint8Array, sink: WriteSink, tag: number): CoreError | undefined {
    if (this.#stopped) return coreError('stopped');
    if (bytes.length > COMMAND_BYTES_MAX)
      return coreError('request-too-large', {
        detail: `${bytes.length} bytes, and at most ${COMMAND_BYTES_MAX} are taken`,
      });
    if (this.#inFlight >= WRITES_IN_FLIGHT_MAX || this.bytesInFlight >= WRITE_BYTES_IN_FLIGHT_MAX) {
      return coreError('too-many-requests');
    }
    const batch = this.#open ?? this.#begin();
    this.#writer.bytes(bytes);
    batch.add(sink, tag);
    this.#inFlight += 1;
    // A full entry waits for the end of the turn, too, but the next one is begun.
    if (this.#writer.length >= ENTRY_BYTES_SOFT) this.#close(batch);
    return undefined;
  }

  /** The leader's entry is put together when the group takes it, at the end of the turn; another node sends it then. */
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
    // It may have come to lead since.
    else if (this.#view.leads) this.#group.propose(payload, batch);
    else this.#forward(leader, payload, batch);
  }

  /** The entry's bytes; nothing is added to it any more. */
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
    // It may have been refused before anybody asked for its bytes.
    this.#bytesInFlight -= this.#close(batch).length;
    this.#inFlight -= batch.count;
    if (batch.failed) this.failed += batch.count;
    else {
      this.totals.writes += batch.count;
      this.totals.writeMs += batch.count * ((this.#clock?.monotonic() ?? 0) - openedMs);
    }
    this.#ended?.();
  }

  /** Refuses what comes from now on. What is under way hears from the group as it stops. */
  stop(): void {
    this.#stopped = true;
  }
}
