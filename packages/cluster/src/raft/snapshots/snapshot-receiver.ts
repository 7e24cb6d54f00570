import type { Env } from '@quorate/env';
import { after, sleep } from '@quorate/env/async';
import type { NodeId, SnapshotMark } from '@quorate/patterns/consensus/raft';
import type { GroupId, SnapshotStore, SnapshotWriter } from '../../storage/types.ts';
import type { SnapshotReply, SnapshotRequest } from './snapshot-messages.ts';

/** A transfer is aborted after this long without a request. */
const IDLE_MS = 30_000;
const CANCEL_POLL_MS = 10;
/** Maximum number of concurrent transfers across all groups. */
const RECEPTIONS_MAX = 8;

interface ReceiverOwner {
  /** Whether an interrupted transfer may continue where it stopped. */
  readonly resumes: boolean;
  /** Whether the group has already committed this index. */
  has(group: GroupId, index: number): boolean;
  /** Why the group cannot receive a snapshot now, or `undefined` if it can. */
  objection(group: GroupId, from: NodeId): string | undefined;
  /** Called when the snapshot is durable. */
  received(group: GroupId, from: NodeId, term: number, mark: SnapshotMark): void;
  /** Called when the snapshot could not be written. */
  failed(group: GroupId, error: unknown): void;
}

interface Reception {
  readonly from: NodeId;
  readonly term: number;
  readonly mark: SnapshotMark;
  readonly sizeBytes: number;
  readonly writer: SnapshotWriter;
  /** The number of bytes handed to the writer. */
  position: number;
  /** The number of chunks received. */
  chunks: number;
  /** Serialises the writes. */
  tail: Promise<void>;
  idle: Disposable;
}

const rejected = (reason: string): SnapshotReply => ({ kind: 'rejected', reason });

/** Receives snapshots from leaders. The same sender can resume an interrupted transfer until it times out. */
export class SnapshotReceiver {
  readonly #env: Env;
  readonly #snapshots: SnapshotStore;
  readonly #owner: ReceiverOwner;
  readonly #receptions: Map<GroupId, Reception> = new Map();
  readonly #opening: Set<GroupId> = new Set();
  received = 0;

  constructor(env: Env, snapshots: SnapshotStore, owner: ReceiverOwner) {
    this.#env = env;
    this.#snapshots = snapshots;
    this.#owner = owner;
  }

  isReceiving(group: GroupId): boolean {
    return this.#receptions.has(group) || this.#opening.has(group);
  }

  /** Never rejects. A disk failure becomes a reply, and is reported to the owner. */
  async handle(from: NodeId, request: SnapshotRequest): Promise<SnapshotReply> {
    const group = request.group as GroupId;
    try {
      if (request.kind === 'offer') return await this.#offered(group, from, request);
      const reception = this.#receptions.get(group);
      if (reception === undefined || reception.from !== from || reception.mark.index !== request.index) {
        return rejected('unknown snapshot transfer: offer the snapshot again');
      }
      this.#stayAwake(group, reception);
      return request.kind === 'chunk'
        ? await this.#chunk(group, reception, request)
        : await this.#finish(group, reception);
    } catch (error) {
      this.#env.log.error('a snapshot could not be received', { group, from, reason: String(error) });
      this.#owner.failed(group, error);
      await this.#abort(group).catch(() => {});
      return rejected(`the receiving node cannot write the snapshot: ${String(error)}`);
    }
  }

  /** Abandons a group's transfer, and waits for its files to be closed. The owner must object to new ones. */
  async cancel(group: GroupId): Promise<void> {
    while (this.#opening.has(group)) await sleep(this.#env, CANCEL_POLL_MS);
    await this.#abort(group).catch(() => {});
  }

  async stop(): Promise<void> {
    await Promise.allSettled([...this.#receptions.keys()].map((group) => this.#abort(group)));
  }

  async #offered(
    group: GroupId,
    from: NodeId,
    offer: Extract<SnapshotRequest, { kind: 'offer' }>,
  ): Promise<SnapshotReply> {
    if (this.#owner.has(group, offer.mark.index)) return { kind: 'done' };
    const objection = this.#opening.has(group)
      ? 'the receiving node is starting or finishing another transfer for this group'
      : this.#owner.objection(group, from);
    if (objection !== undefined) return rejected(objection);
    const known = this.#receptions.get(group);
    if (known !== undefined) {
      const { mark, sizeBytes } = known;
      const same = mark.index === offer.mark.index && mark.term === offer.mark.term && sizeBytes === offer.sizeBytes;
      if (this.#owner.resumes && known.from === from && same) {
        await known.tail;
        return { kind: 'continue', position: known.position };
      }
      await this.#abort(group);
    }
    if (this.#receptions.size >= RECEPTIONS_MAX)
      return rejected(`the receiving node has reached its limit of ${RECEPTIONS_MAX} concurrent snapshot transfers`);
    return this.#begin(group, from, offer);
  }

  async #begin(
    group: GroupId,
    from: NodeId,
    { term, mark, sizeBytes }: Extract<SnapshotRequest, { kind: 'offer' }>,
  ): Promise<SnapshotReply> {
    this.#opening.add(group);
    try {
      const writer = await this.#snapshots.create(group, mark);
      const tail = Promise.resolve();
      const idle = this.#idleTimer(group);
      this.#receptions.set(group, { from, term, mark, sizeBytes, writer, position: 0, chunks: 0, tail, idle });
      return { kind: 'continue', position: 0 };
    } finally {
      this.#opening.delete(group);
    }
  }

  async #chunk(
    group: GroupId,
    reception: Reception,
    { position, bytes }: Extract<SnapshotRequest, { kind: 'chunk' }>,
  ): Promise<SnapshotReply> {
    if (position !== reception.position)
      return rejected(`expected a chunk at byte ${reception.position}, but got one at byte ${position}`);
    if (position + bytes.length > reception.sizeBytes)
      return rejected(`the chunk extends past the announced snapshot size of ${reception.sizeBytes} bytes`);
    reception.position += bytes.length;
    reception.chunks += 1;
    reception.tail = reception.tail.then(() => reception.writer.write(bytes));
    await reception.tail;
    return this.#receptions.get(group) === reception
      ? { kind: 'continue', position: position + bytes.length }
      : rejected('another transfer has replaced this one');
  }

  async #finish(group: GroupId, reception: Reception): Promise<SnapshotReply> {
    await reception.tail;
    if (reception.position !== reception.sizeBytes) {
      return rejected(`only ${reception.position} of ${reception.sizeBytes} bytes have arrived`);
    }
    if (this.#receptions.get(group) !== reception) return rejected('another transfer has replaced this one');
    this.#opening.add(group);
    this.#forget(group, reception);
    try {
      await reception.writer.commit();
    } catch (error) {
      await reception.writer.abort().catch(() => {});
      throw error;
    } finally {
      this.#opening.delete(group);
    }
    this.received += 1;
    const { from, mark, sizeBytes, chunks } = reception;
    this.#env.log.info('received a snapshot', { group, from, index: mark.index, sizeBytes, chunks });
    this.#owner.received(group, from, reception.term, mark);
    return { kind: 'done' };
  }

  async #abort(group: GroupId): Promise<void> {
    const reception = this.#receptions.get(group);
    if (reception === undefined) return;
    this.#forget(group, reception);
    await reception.tail.catch(() => {});
    await reception.writer.abort();
  }

  #forget(group: GroupId, reception: Reception): void {
    this.#receptions.delete(group);
    reception.idle[Symbol.dispose]();
  }

  #stayAwake(group: GroupId, reception: Reception): void {
    reception.idle[Symbol.dispose]();
    reception.idle = this.#idleTimer(group);
  }

  #idleTimer(group: GroupId): Disposable {
    return after(this.#env, IDLE_MS, () => {
      void this.#abort(group).catch(() => {});
    });
  }
}
