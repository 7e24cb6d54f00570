/**
 * Moves this node's partitions to other nodes, for `drain()` and `stop()`. Both unregister the node, so that the
 * planner reassigns its partitions, and then wait until the new owners have all its data.
 */
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import type { Members } from '../../../membership/index.ts';
import { CoreError } from '../../../protocol/errors.ts';
import type { DataHost } from '../../data-host.ts';
import type { NodeAvailability } from '../placement/node-availability.ts';
import { majority } from '../placement/placement.ts';
import type { Planner } from '../placement/planner.ts';
import type { Ring } from '../placement/ring.ts';
import type { Exchange } from '../replicas/exchange.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';
import type { Retention } from './retention.ts';

export const POLL_MS = 50;
/** How long a drain waits while no node can take its data. */
export const NO_RECIPIENT_MS = 15_000;
/** A drain that makes no progress for this long logs a warning. */
const STALLED_MS = 30_000;
/** Time for a process that has just started to register as a storage node. */
const NEWCOMER_MS = 1500;
/** A member that appeared longer ago than this, and has not registered, opens no partitioned store at startup. */
const NEW_MEMBER_MS = 10_000;
/** How long a stopping node without a successor waits for another process to register. See `standby.ts`. */
const STANDBY_MS = 5000;
/** How long a stopping node waits for a connection to a remaining node. */
const RECONNECT_MS = 3000;
/** How long a stopping node with a disk waits for the Raft core to commit any move. */
const CORE_MS = 5000;

export interface DecommissionOptions {
  readonly env: Env;
  readonly host: Pick<DataHost, 'diskFailure' | 'shares' | 'replicator'>;
  readonly members: Members;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly nodes: NodeAvailability;
  readonly planner: Planner;
  readonly exchange: Exchange;
  readonly retention: Retention;
  /** Whether the node has begun to stop. */
  readonly isStopping: () => boolean;
}

export class Decommission {
  readonly #options: DecommissionOptions;

  constructor(options: DecommissionOptions) {
    this.#options = options;
  }

  /** Resolves when this node holds nothing. If too few nodes remain for a quorum, it rejects and the node stays. */
  async drain(): Promise<void> {
    const { env, host, planner, retention, isStopping } = this.#options;
    let possibleAt = env.clock.monotonic();
    const isPossible = (): boolean => {
      if (this.#recipients.length >= this.#quorum) possibleAt = env.clock.monotonic();
      return !isStopping() && host.diskFailure === undefined && env.clock.monotonic() - possibleAt < NO_RECIPIENT_MS;
    };
    await this.#awaitNewcomers(() => this.#recipients);
    retention.release();
    if (!isStopping() && (await this.#transfer('draining', isPossible))) return this.#awaitFullReplication();
    if (isStopping())
      throw new CoreError('stopped', 'this node was stopped before the others had received all its partitions');
    planner.cancelDrain();
    const cause = host.diskFailure;
    if (cause !== undefined)
      throw new CoreError(
        'unavailable',
        `this process cannot hand its partitions over, because its disk has failed (${cause.message}): stop it, and start it with free space or another disk`,
        { cause },
      );
    const message = `it takes ${this.#quorum} remaining processes to hold this one's partitions, and there are ${this.#recipients.length}`;
    throw new CoreError('unavailable', message, { retryable: true });
  }

  /**
   * Hands the partitions to the nodes that remain, however few. Ends early if none remains, which is the case when the
   * whole cluster stops. Never rejects.
   */
  async handOff(deadline: Instant): Promise<void> {
    const { env, host, ring, rpc, exchange, retention } = this.#options;
    const { clock } = env;
    retention.stopping();
    if (ring.replicas.length === 0) return;
    if (!this.#isHandedOff) await this.#awaitNewcomers(() => this.#successors, deadline);
    const [startedAt, versionAtStart] = [clock.monotonic(), ring.version];
    let connectedAt = startedAt;
    const isPossible = (): boolean => {
      const [now, successors] = [clock.monotonic(), this.#successors];
      if (successors.some((name) => rpc.isUp(name))) connectedAt = now;
      const isCoreDown = ring.hasCore && ring.version === versionAtStart && now - startedAt >= CORE_MS;
      if (now >= deadline || host.diskFailure !== undefined || (isCoreDown && host.shares.isKept)) return false;
      // Hinted writes may exist only here, and their owners may be behind a network partition that is just healing.
      if (exchange.hasHints && this.#dead.length + successors.length > 0) return true;
      if (successors.length === 0) return now - connectedAt < STANDBY_MS && this.#hasStandby;
      return now - connectedAt < RECONNECT_MS;
    };
    if (isPossible() ? await this.#transfer('stopping', isPossible) : this.#isHandedOff) return;
    if (this.#recipients.length + this.#dead.length === 0) return;
    const consequence = host.shares.isKept ? 'keep its disk and start it again' : 'data may be lost';
    env.log.warn(`this process is stopping before the others have all its partitions: ${consequence}`, {
      left: ring.heldBy(rpc.self).length,
      advice: 'raise handoffTimeoutMs, or await drain() first',
    });
  }

  get #isHandedOff(): boolean {
    const { ring, rpc, exchange } = this.#options;
    return ring.heldBy(rpc.self).length === 0 && !exchange.hasHints;
  }

  /** The other storage nodes that are alive and not about to exit. */
  get #recipients(): string[] {
    const { ring, members, nodes } = this.#options;
    return ring.storageNodes.flatMap(({ name }) => (members.others.has(name) && !nodes.hasStopped(name) ? [name] : []));
  }

  /** The recipients for which a handoff at stop is worthwhile. Data on a disk is safer there than in memory. */
  get #successors(): string[] {
    const { host, ring } = this.#options;
    return this.#recipients.filter((name) => !host.shares.isKept || ring.statusOf(name).run !== undefined);
  }

  /** Whether a live process is neither a storage node nor a leaving owner, so that it may still register. */
  get #hasStandby(): boolean {
    const { ring, members } = this.#options;
    return [...members.others].some((name) => !ring.isStorageNode(name) && !ring.named('writers').has(name));
  }

  /** The storage nodes that have crashed or are behind a network partition. */
  get #dead(): string[] {
    const { ring, members } = this.#options;
    return members.all.flatMap(({ member, state }) =>
      state.rank === 'dead' && ring.isStorageNode(member) ? [member] : [],
    );
  }

  get #quorum(): number {
    return Math.max(0, ...this.#options.ring.replicas.map(majority));
  }

  /**
   * Waits briefly for new members to register, so that the number of copies does not drop in between. A member
   * registers only after it has the fully replicated data, so the wait lasts longer if no other node is registered.
   */
  async #awaitNewcomers(registered: () => string[], deadline: number = Number.POSITIVE_INFINITY): Promise<void> {
    const { env, host, ring, members } = this.#options;
    if (ring.replicas.length === 0) return;
    const { heard, reachable } = host.replicator;
    const isAnyLoading = (): boolean => registered().length === 0 && heard.size < reachable.size;
    const isNew = (sinceMs: number): boolean => isAnyLoading() || env.clock.wall() - sinceMs < NEW_MEMBER_MS;
    const newcomers = members.all.flatMap(({ member, sinceMs }) =>
      isNew(sinceMs) && !ring.named('writers').has(member) ? [member] : [],
    );
    const isAwaited = (name: string): boolean => members.others.has(name) && !registered().includes(name);
    let until = env.clock.monotonic() + NEWCOMER_MS;
    while (newcomers.some(isAwaited) && env.clock.monotonic() < Math.min(until, deadline)) {
      await sleep(env, POLL_MS);
      if (isAnyLoading() && Number.isFinite(deadline)) until = env.clock.monotonic() + NEWCOMER_MS;
    }
  }

  /**
   * Bypassed owners leave partitions a copy short, which matters if another node is removed next. The wait is limited,
   * because the recipients may have crashed.
   */
  async #awaitFullReplication(): Promise<void> {
    const { env, ring, isStopping } = this.#options;
    const until = Instant.add(env.clock.monotonic(), NO_RECIPIENT_MS);
    const isShort = (replicas: number): boolean => {
      const copies = Math.min(replicas, this.#recipients.length);
      return ring.all(replicas).some((placed) => placed !== undefined && placed.owners.length < copies);
    };
    while (!isStopping() && env.clock.monotonic() < until && ring.replicas.some(isShort)) await sleep(env, POLL_MS);
  }

  /** Returns whether everything was transferred. A drain also waits until the local copies have been dropped. */
  async #transfer(role: 'draining' | 'stopping', isPossible: () => boolean): Promise<boolean> {
    const { env, members, ring, rpc, planner, exchange } = this.#options;
    planner.leave(role);
    // Dead members are otherwise probed only occasionally.
    members.seek(this.#dead);
    let progress = { left: Number.POSITIVE_INFINITY, at: env.clock.monotonic(), hasWarned: false };
    while (!this.#isHandedOff || (role === 'draining' && exchange.lent > 0)) {
      if (!isPossible()) return false;
      const left = ring.heldBy(rpc.self).length + exchange.lent;
      if (left !== progress.left) progress = { left, at: env.clock.monotonic(), hasWarned: false };
      if (!progress.hasWarned && env.clock.monotonic() - progress.at >= STALLED_MS) {
        progress.hasWarned = true;
        env.log.warn(
          'no partition has been handed over for 30 seconds: moving one needs a majority of its replicas to be reachable, and working disks on them and on the recipient',
          { left, away: this.#dead.join() },
        );
      }
      await sleep(env, POLL_MS);
      exchange.soon();
    }
    return true;
  }
}
