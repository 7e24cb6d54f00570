import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import type { NodeId, SnapshotMark } from '@quorate/patterns/consensus/raft';
import type { GroupId, LogStore, SnapshotStore } from '../../storage/types.ts';
import { Channels } from '../../transport/channels.ts';
import type { PeerTransport } from '../../transport/types.ts';
import type { HostedGroup } from '../group.ts';
import { isDiskFailure } from '../persistence/disk-failure.ts';
import { type Restored, restoreMachine } from '../persistence/restart.ts';
import { decodeSnapshotRequest, encodeSnapshotReply } from './snapshot-messages.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';
import { SnapshotRefusal, SnapshotSender } from './snapshot-sender.ts';
import { takeSnapshot } from './snapshot-taking.ts';

/** Delay before resending a snapshot that a follower refused, for example because its disk is full. */
const REFUSED_PAUSE_MS = 500;

interface GroupSnapshotsParts {
  readonly env: Env;
  readonly transport: PeerTransport;
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  readonly resumesSnapshots?: boolean;
  readonly group: (id: GroupId) => HostedGroup | undefined;
  /** Called when the disk fails while a snapshot is written. The node must stop. */
  readonly fatal: (reason: Error) => void;
}

/**
 * Takes, sends and receives the snapshots of all groups on this node. Each group has one writer at a time.
 *
 * Crash safety requires that a snapshot is durable before the kernel drops entries, and before the log releases them or
 * restarts after it.
 */
export class GroupSnapshots {
  readonly #parts: GroupSnapshotsParts;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  readonly #taking: Map<GroupId, Promise<void>> = new Map();
  #stopped = false;
  taken = 0;

  constructor(parts: GroupSnapshotsParts) {
    this.#parts = parts;
    this.#sender = new SnapshotSender(parts.transport, parts.snapshots);
    this.#receiver = new SnapshotReceiver(parts.env, parts.snapshots, {
      resumes: parts.resumesSnapshots ?? true,
      has: (id, index) => (parts.group(id)?.status.commitIndex ?? 0) >= index,
      objection: (id, from) => {
        const group = parts.group(id);
        if (this.#stopped || group === undefined) return 'the receiving node does not host this Raft group';
        if (!group.acceptsSnapshotFrom(from)) return "the receiving node has not learned the sender's history yet";
        return this.#taking.has(id) ? 'the receiving node is taking a snapshot of its own' : undefined;
      },
      received: (id, from, term, mark) => parts.group(id)?.enqueue({ kind: 'snapshot-received', from, term, mark }),
      failed: (id, error) => void this.#stopIfFinal(id, error),
    });
    parts.transport.answer(Channels.snapshot, (from, payload, reply) => {
      const request = decodeSnapshotRequest(payload);
      // A chunk is a view of the received frame, which is never modified, so the writer may keep it.
      void this.#receiver.handle(from, request).then((answer) => reply(encodeSnapshotReply(answer)));
    });
  }

  get sent(): number {
    return this.#sender.sent;
  }

  get received(): number {
    return this.#receiver.received;
  }

  /**
   * Freezes the state machine, which must be at `mark`, and writes a snapshot in the background. The log then keeps up
   * to `trailing` entries before the snapshot, for lagging followers.
   */
  take(group: HostedGroup, mark: SnapshotMark, trailing: number): void {
    const { id, machine } = group;
    if (this.#stopped || this.#taking.has(id)) return;
    if (this.#receiver.isReceiving(id)) return group.snapshotFailed();
    const { snapshots, env } = this.#parts;
    const stopped = (): boolean => this.#stopped || this.#parts.group(id) !== group;
    const taken = takeSnapshot(id, mark, { machine, snapshots, tasks: env.tasks, stopped })
      .then((sizeBytes) => {
        if (sizeBytes === undefined || stopped()) return;
        this.taken += 1;
        group.snapshotTaken(sizeBytes);
        this.#release(group, mark, trailing);
      })
      .catch((error: unknown) => {
        if (this.#stopIfFinal(id, error)) return;
        env.log.error('a snapshot could not be taken: the log will grow until one succeeds', {
          group: id,
          reason: String(error),
        });
        group.snapshotFailed();
      })
      .finally(() => this.#taking.delete(id));
    this.#taking.set(id, taken);
  }

  /**
   * Releases all entries up to `mark`, the state machine's position. Takes a snapshot first if there is none that
   * recent.
   */
  letGo(group: HostedGroup, mark: SnapshotMark): void {
    const latest = this.#parts.snapshots.latest(group.id);
    if (latest !== undefined && latest.index >= mark.index) this.#release(group, mark, 0);
    else this.take(group, mark, 0);
  }

  send(group: HostedGroup, to: NodeId, term: number): void {
    const wanted = (): boolean => !this.#stopped && group.isLeaderOf(term);
    this.#sender.send({ group: group.id, to, term, wanted }).then(
      (index) => group.enqueue({ kind: 'snapshot-sent', to, index, delivered: true }),
      (error: unknown) => {
        this.#parts.env.log.debug('a snapshot was not delivered', { group: group.id, to, reason: String(error) });
        const failed = (): void => {
          if (wanted()) group.enqueue({ kind: 'snapshot-sent', to, index: 0, delivered: false });
        };
        // An interrupted transfer resumes as soon as the follower is reachable. A refused one waits first.
        if (error instanceof SnapshotRefusal) this.#later(REFUSED_PAUSE_MS, failed);
        else failed();
      },
    );
  }

  #later(ms: number, action: () => void): void {
    after(this.#parts.env, ms, action);
  }

  /** Restores the state machine from the newest snapshot. */
  async restore(group: HostedGroup): Promise<Restored> {
    const restored = await restoreMachine(group.id, this.#parts.snapshots, group.machine);
    if (restored === undefined) throw new Error(`cannot restore group ${group.id}: its snapshot is no longer on disk`);
    return restored;
  }

  /** Stops the node if the cause is an I/O failure, and returns whether it was. */
  #stopIfFinal(group: GroupId, cause: unknown): boolean {
    if (!isDiskFailure(cause)) return false;
    const why = cause instanceof Error ? cause.message : String(cause);
    const message = `the disk failed while a snapshot of group ${group} was written, and this node must stop: ${why}`;
    this.#parts.fatal(new Error(message, { cause }));
    return true;
  }

  #release(group: HostedGroup, mark: SnapshotMark, trailing: number): void {
    const releasable = group.compacted(mark, trailing);
    if (releasable > 0) this.#parts.log.release(group.id, releasable);
  }

  /** Waits until nothing is written for a group that the host has removed. */
  async removed(id: GroupId): Promise<void> {
    await Promise.all([this.#taking.get(id), this.#receiver.cancel(id)]);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.allSettled([...this.#taking.values(), this.#receiver.stop()]);
  }
}
