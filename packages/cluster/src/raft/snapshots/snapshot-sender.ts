import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { GroupId, SnapshotReader, SnapshotStore } from '../../storage/types.ts';
import { Channels } from '../../transport/channels.ts';
import type { PeerTransport } from '../../transport/types.ts';
import {
  decodeSnapshotReply,
  encodeSnapshotRequest,
  type SnapshotReply,
  type SnapshotRequest,
} from './snapshot-messages.ts';

const CHUNK_BYTES = 256 * 1024;
/** Maximum number of chunks sent but not yet written by the receiver. */
const CHUNKS_IN_FLIGHT = 4;
/** Maximum number of concurrent transfers across all groups and followers. */
const SENDS_MAX = 4;
/** A chunk is acknowledged once it is written, and the final request once the whole snapshot is synced and verified. */
const CHUNK_TIMEOUT_MS = 10_000;
const FINISH_TIMEOUT_MS = 60_000;

interface SendJob {
  readonly group: GroupId;
  readonly to: NodeId;
  readonly term: number;
  /** Returns false once this node no longer leads in `term`, which aborts the transfer. */
  readonly wanted: () => boolean;
}

/** The follower refused the snapshot for now. The message is its reason. */
export class SnapshotRefusal extends Error {
  override readonly name = 'SnapshotRefusal';
}

/** Streams a group's newest snapshot to a follower, as fast as the follower writes it. */
export class SnapshotSender {
  readonly #transport: PeerTransport;
  readonly #snapshots: SnapshotStore;
  readonly #running: Set<string> = new Set();
  sent = 0;

  constructor(transport: PeerTransport, snapshots: SnapshotStore) {
    this.#transport = transport;
    this.#snapshots = snapshots;
  }

  /** Resolves with the snapshot's index once it is durable on the follower. */
  async send(job: SendJob): Promise<number> {
    const name = `${job.group}/${job.to}`;
    if (this.#running.has(name)) throw new Error('a snapshot is already being sent to this follower');
    if (this.#running.size >= SENDS_MAX) throw new Error(`${SENDS_MAX} snapshots are already being sent`);
    this.#running.add(name);
    try {
      await using reader = await (this.#snapshots.openForSending?.(job.group) ?? this.#snapshots.open(job.group));
      if (reader === undefined) throw new Error(`group ${job.group} has no snapshot to send`);
      await this.#stream(job, reader);
      this.sent += 1;
      return reader.mark.index;
    } finally {
      this.#running.delete(name);
    }
  }

  async #stream(job: SendJob, reader: SnapshotReader): Promise<void> {
    const { group, term } = job;
    const { mark, sizeBytes } = reader;
    const offered = await this.#ask(job, { kind: 'offer', group, term, mark, sizeBytes }, CHUNK_TIMEOUT_MS);
    if (offered.kind === 'done') return;
    let position = expectPosition(offered);
    const inFlight: Promise<SnapshotReply>[] = [];
    while (position < sizeBytes) {
      if (!job.wanted()) throw new Error('this node is no longer the leader');
      if (inFlight.length >= CHUNKS_IN_FLIGHT) expectPosition(await inFlight.shift()!);
      const bytes = await reader.read(position, CHUNK_BYTES);
      const chunk = this.#ask(job, { kind: 'chunk', group, index: mark.index, position, bytes }, CHUNK_TIMEOUT_MS);
      // Avoid unhandled rejections: after one chunk fails the later ones do too, and only the first is awaited.
      chunk.catch(() => {});
      inFlight.push(chunk);
      position += bytes.length;
    }
    for (const chunk of inFlight) expectPosition(await chunk);
    const finished = await this.#ask(job, { kind: 'finish', group, index: mark.index }, FINISH_TIMEOUT_MS);
    if (finished.kind === 'continue') throw new Error('the follower did not finish the snapshot');
    if (finished.kind === 'rejected') throw new SnapshotRefusal(finished.reason);
  }

  #ask(job: SendJob, request: SnapshotRequest, timeoutMs: number): Promise<SnapshotReply> {
    return new Promise((resolve, reject) => {
      this.#transport.request(job.to, Channels.snapshot, encodeSnapshotRequest(request), timeoutMs, (error, reply) => {
        if (reply === undefined) return reject(error ?? new Error('no reply'));
        try {
          resolve(decodeSnapshotReply(reply));
        } catch (malformed) {
          reject(malformed);
        }
      });
    });
  }
}

function expectPosition(reply: SnapshotReply): number {
  if (reply.kind === 'continue') return reply.position;
  throw reply.kind === 'rejected'
    ? new SnapshotRefusal(reply.reason)
    : new Error('the follower reported the transfer as done before all chunks were sent');
}
