import type { Core, StateView } from '@quorate/cluster/core';
import { coreError } from '@quorate/cluster/core';
import type { ServerStream, StreamListener, StreamMethod } from '../grpc/method.ts';
import { GrpcCode, GrpcError } from '../grpc/status.ts';
import * as pb from '../messages/maintenance.ts';
import { databaseFile, type FilePart } from '../snapshot/database-file.ts';
import { after, endOfTurn } from '../timers.ts';
import { toMaintenanceError } from '../translate/errors.ts';

/** The maximum number of concurrent downloads. Each one keeps compacted data from being freed while it runs. */
const SNAPSHOTS_MAX = 4;
/** A download is aborted if the client reads nothing for this long. */
const STALLED_MAX_MS = 60_000;

/** etcd's Snapshot method. It sends this node's state as an etcd database file, which etcd's tools can restore. */
export function snapshotMethod(core: Core, hasSecurePeers: boolean): StreamMethod<pb.Empty, pb.SnapshotResponse> {
  const open = new Set<SnapshotStream>();
  return {
    kind: 'stream',
    singleRequest: true,
    request: pb.SnapshotRequest,
    response: pb.SnapshotResponse,
    open(stream) {
      if (core.freeze === undefined) {
        throw new GrpcError(GrpcCode.unimplemented, 'etcdserver: this server has no local state to snapshot');
      }
      if (open.size >= SNAPSHOTS_MAX) throw coreError('too-many-requests');
      const snapshot = new SnapshotStream(core, hasSecurePeers, stream, () => open.delete(snapshot));
      open.add(snapshot);
      return snapshot;
    },
  };
}

/** Sends one snapshot, as fast as the client reads it. */
class SnapshotStream implements StreamListener<pb.Empty> {
  readonly #core: Core;
  readonly #hasSecurePeers: boolean;
  readonly #stream: ServerStream<pb.SnapshotResponse>;
  readonly #over: () => void;
  #view: StateView | undefined;
  #parts: Iterator<FilePart, void> | undefined;
  #waits = false;
  #stalled: NodeJS.Timeout | undefined;
  /** Set when sending must stop. The stream's `closed` callback may arrive only later. */
  #isDone = false;

  constructor(core: Core, hasSecurePeers: boolean, stream: ServerStream<pb.SnapshotResponse>, over: () => void) {
    this.#core = core;
    this.#hasSecurePeers = hasSecurePeers;
    this.#stream = stream;
    this.#over = over;
  }

  message(): void {
    if (this.#parts !== undefined) return;
    try {
      this.#view = this.#core.freeze!();
    } catch (error) {
      this.#stream.fail(toMaintenanceError(error));
      return;
    }
    this.#parts = databaseFile(this.#view, this.#core.members, this.#hasSecurePeers);
    this.#stalled = after(STALLED_MAX_MS, () => {
      this.#isDone = true;
      this.#stream.fail(coreError('timed-out', { detail: 'the client stopped reading the snapshot' }));
    });
    this.#work();
  }

  #work(): void {
    try {
      while (!this.#isDone && !this.#waits && !this.#stream.congested) this.#step(this.#parts!);
    } catch (error) {
      this.#isDone = true;
      this.#stream.fail(error);
    }
  }

  #step(parts: Iterator<FilePart, void>): void {
    const { value, done } = parts.next();
    if (done === true) {
      this.#isDone = true;
      this.#stream.end();
      return;
    }
    const { bytes, remainingBytes } = value as FilePart;
    if (bytes.length > 0) {
      this.#stalled?.refresh();
      this.#stream.send({ header: undefined, remainingBytes, blob: bytes });
      return;
    }
    this.#waits = true;
    endOfTurn(() => {
      this.#waits = false;
      this.#work();
    });
  }

  ended(): void {}

  closed(): void {
    this.#isDone = true;
    clearTimeout(this.#stalled);
    this.#view?.[Symbol.dispose]();
    this.#over();
  }

  drained(): void {
    if (this.#parts !== undefined) this.#work();
  }
}
