/**
 * A lock is a queue of ephemeral nodes, one per attempt. The first node holds the lock, and the id of its creating
 * transaction is the token.
 *
 * Leases with the same TTL share a session. A node that is no longer renewed would therefore survive with the others,
 * so this class deletes it.
 */
import type { Clock } from '@quorate/env';
import { LruMap } from '@quorate/patterns/resilience';
import type { AcquireRequest, AcquireResult, Fence, HeldLease, LeaseStore } from '../../ports/backend.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { InFlight } from './in-flight.ts';
import { nameOf, pathPart } from './path-segment.ts';
import { codeOf, type Session, type Sessions } from './session.ts';
import { Stragglers } from './stragglers.ts';
import { Refused } from './wire.ts';

interface QueueEntry {
  readonly name: string;
  readonly attempt: string;
  readonly session: Session;
  readonly path: string;
  readonly token: bigint;
  /** When it expires, by the same clock that its holder uses. */
  until: number;
  /** Set once it has been seen at the head of its queue. */
  hasWon?: true;
}

/** A waiter polls as often as a holder renews. */
const RENEWALS_PER_TTL = 6;
/** The minimum time between two sweeps for expired nodes. */
const SWEEP_MS = 500;
/** The session timeout for requests about other processes' locks. */
const QUERY_SESSION_MS = 10_000;
const CONCURRENT_READS = 200;
/** The sequence of a queue that never empties overflows at 2³¹, after which numbers repeat or are negative. */
const NUMBERS_MAX = 2_000_000_000;
const HEADS_MAX = 10_000;
const LENGTH_BYTES = 4;
/** The size of a node's own path segment: the attempt id and the sequence number. */
const NODE_BYTES = LENGTH_BYTES + 36;

export class ZooKeeperLeases implements LeaseStore {
  readonly isTimeFixed = true;
  readonly maxConcurrentAcquires = 64;
  readonly #sessions: Sessions;
  readonly #prefix: string;
  readonly #clock: Clock;
  /**
   * When a session expires, the paths of all its nodes form one log entry. One above `jute.maxbuffer` can stop the
   * servers from restarting (ZOOKEEPER-4306).
   */
  readonly #pathsMaxBytes: number;
  /** This process's queue entries, by token. */
  readonly #places = new Map<bigint, QueueEntry>();
  /**
   * The lock names of attempts whose nodes must be deleted, until that is confirmed. Other leases keep the session
   * alive, and with it these nodes. Such a node must never count as held, because its deletion may be in flight.
   */
  readonly #owed = new Map<string, string>();
  /**
   * Attempts whose create request got no response, with the timeout of their session, until that session has checked.
   */
  readonly #unanswered = new Map<string, number>();
  readonly #stragglers = new Stragglers();
  readonly #takes = new InFlight();
  readonly #releases = new InFlight();
  /** By name: the node last seen at the head of the queue, and when to check its owner. */
  readonly #heads = new LruMap<{ readonly node: string; readonly askAt: number }>(HEADS_MAX);
  #sweepAt = 0;
  /** The total path length of the nodes being created. */
  #comingBytes = 0;

  constructor(sessions: Sessions, prefix: string, clock: Clock, pathsMaxBytes: number) {
    this.#pathsMaxBytes = pathsMaxBytes;
    this.#sessions = sessions;
    this.#prefix = prefix;
    this.#clock = clock;
  }

  acquire(request: AcquireRequest): Promise<AcquireResult> {
    const { name, attempt, ttlMs } = request;
    const acquire = async (): Promise<AcquireResult> => {
      // An earlier call that timed out may still be running, and both would create a node.
      if (this.#takes.has(attempt)) await this.#takes.ended(attempt);
      while (this.#releases.has(attempt)) await this.#releases.ended(attempt);
      if (this.#owed.has(attempt)) await this.release(name, attempt);
      try {
        const taken = await this.#sessions.on(ttlMs, (session) => this.#acquire(session, request));
        // Any unanswered request belonged to a session that has ended.
        this.#unanswered.delete(attempt);
        return taken;
      } catch (error) {
        // Its release may already have run.
        if (this.#unanswered.has(attempt)) this.#owed.set(attempt, name);
        throw error;
      }
    };
    const taking = this.#takes.add(attempt, acquire());
    this.#sweep();
    return taking;
  }

  async #acquire(session: Session, request: AcquireRequest): Promise<AcquireResult> {
    const { name, attempt, ttlMs, waits } = request;
    const queuePath = this.#queuePath(name);
    const busy = { kind: 'busy', retryAfterMs: ttlMs / RENEWALS_PER_TTL } as const;
    // A follower may not have seen a recent release yet.
    if (!waits) await session.sync();
    let queue = (await session.children(queuePath)) ?? [];
    if (queue.length > 0) await this.#findOrphan(session, request, queue);
    // A straggler gives the attempt two nodes, and it must not wait behind itself.
    const node = await firstOf(session, queuePath, nodesOf(attempt, queue));
    if (node === undefined && queue.length > 0 && !waits) return busy;
    const entry = await (node === undefined
      ? this.#enqueueIfRoom(session, request)
      : this.#found(session, request, `${queuePath}/${node}`));
    // The node was deleted with an earlier session.
    if (entry === undefined) return { ...busy, retryAfterMs: 0 };
    entry.until = this.#clock.monotonic() + ttlMs;
    if (node === undefined) queue = (await session.children(queuePath)) ?? [];
    if (entry.path === `${queuePath}/${await firstOf(session, queuePath, queue)}`) {
      // The TTL starts with this call, which so far has only read.
      if (node !== undefined) await session.confirm(entry.path);
      entry.hasWon = true;
      return { kind: 'taken', token: entry.token };
    }
    if (!waits) await this.release(name, attempt);
    return busy;
  }

  /**
   * Finds a head node that this session owns but no attempt wants. Servers that lose their last writes can restore a
   * deleted node, which its session then keeps alive.
   */
  async #findOrphan(session: Session, { name, ttlMs }: AcquireRequest, queue: readonly string[]): Promise<void> {
    const node = (await firstOf(session, this.#queuePath(name), queue))!;
    const [head, now] = [this.#heads.get(name), this.#clock.monotonic()];
    if (head?.node === node && now < head.askAt) return;
    this.#heads.set(name, { node, askAt: now + ttlMs });
    if (head?.node !== node) return;
    const stat = await session.stat(`${this.#queuePath(name)}/${node}`);
    const attempt = node.split('-')[0]!;
    const isWanted = this.#takes.has(attempt) || [...this.#places.values()].some((entry) => entry.attempt === attempt);
    if (stat?.owner === session.id && !isWanted) this.#owed.set(attempt, name);
  }

  async #enqueueIfRoom(session: Session, request: AcquireRequest): Promise<QueueEntry> {
    const bytes = this.#queuePath(request.name).length + NODE_BYTES;
    let all = this.#comingBytes + bytes;
    for (const entry of this.#places.values()) if (entry.session === session) all += entry.path.length + LENGTH_BYTES;
    if (all > this.#pathsMaxBytes) {
      const message = `ZooKeeper: the lock names that this process holds or awaits with one ttlMs total ${this.#pathsMaxBytes} bytes, and more could prevent the servers from restarting: hold fewer locks at a time, or use shorter names`;
      throw new EngineError('refused', message);
    }
    this.#comingBytes += bytes;
    try {
      return await this.#enqueue(session, request);
    } finally {
      this.#comingBytes -= bytes;
    }
  }

  async #enqueue(session: Session, request: AcquireRequest): Promise<QueueEntry> {
    const queuePath = this.#queuePath(request.name);
    for (let attempt = 1; ; attempt++) {
      try {
        const { path, stat } = await session.queue(`${queuePath}/${request.attempt}-`);
        return this.#remember(session, request, path, stat.createdBy);
      } catch (error) {
        if (codeOf(error) === undefined || codeOf(error) === Refused.requestTimeout) {
          this.#unanswered.set(request.attempt, request.ttlMs);
          this.#stragglers.add(request.attempt, request.name, session, this.#clock.monotonic());
        }
        // The servers delete an empty queue.
        if (codeOf(error) !== Refused.noNode || attempt > 3) throw error;
        await session.ensure(queuePath, 'container');
      }
    }
  }

  /** Adopts an existing node of this attempt, whose create response may have been lost. */
  async #found(session: Session, request: AcquireRequest, path: string): Promise<QueueEntry | undefined> {
    const stat = await session.stat(path);
    if (stat === undefined) return undefined;
    if (stat.owner === session.id)
      return this.#places.get(stat.createdBy) ?? this.#remember(session, request, path, stat.createdBy);
    const known = this.#places.get(stat.createdBy);
    // The nodes of an expired session may still be listed briefly.
    if (known?.path === path && !known.session.isOver)
      throw new EngineError('unsupported', 'the duration of a lease cannot be changed: use the same ttlMs each time');
    await session.remove(path);
    return undefined;
  }

  #remember(session: Session, { name, attempt, ttlMs }: AcquireRequest, path: string, token: bigint): QueueEntry {
    const entry = { name, attempt, session, path, token, until: this.#clock.monotonic() + ttlMs };
    // Any older entry of this attempt was deleted with an earlier session.
    for (const other of this.#places.values())
      if (other.attempt === attempt && other.name === name) this.#places.delete(other.token);
    this.#places.set(token, entry);
    return entry;
  }

  async renew(name: string, token: bigint, ttlMs: number): Promise<boolean> {
    this.#sweep();
    const entry = this.#places.get(token);
    if (entry?.name !== name || entry.hasWon !== true) return false;
    try {
      // Renew through the lease's own session and a quorum, because a partitioned server still answers reads.
      await entry.session.confirm(entry.path);
      if ((await entry.session.stat(entry.path))?.createdBy === token && this.#places.has(token)) {
        entry.until = this.#clock.monotonic() + ttlMs;
        return true;
      }
    } catch (error) {
      if (!entry.session.isOver) throw error;
    }
    this.#places.delete(token);
    return false;
  }

  renewalLagMs(token: bigint): number {
    return this.#places.get(token)?.session.renewalLagMs ?? 0;
  }

  release(name: string, attempt: string): Promise<boolean> {
    this.#owed.set(attempt, name);
    const release = async (): Promise<boolean> => {
      const isGone = await this.#remove(name, attempt);
      if (!this.#unanswered.has(attempt)) this.#owed.delete(attempt);
      return isGone;
    };
    return this.#releases.add(attempt, release());
  }

  async #remove(name: string, attempt: string): Promise<boolean> {
    const queuePath = this.#queuePath(name);
    const entry = [...this.#places.values()].find((each) => each.attempt === attempt && each.name === name);
    const unansweredMs = this.#unanswered.get(attempt);
    if (entry !== undefined) this.#places.delete(entry.token);
    if (entry !== undefined && unansweredMs === undefined) {
      return entry.session.remove(entry.path).catch((error: unknown) => {
        // An expired session has taken its nodes with it.
        if (entry.session.isOver) return false;
        throw error;
      });
    }
    const isGone = await this.#sessions.on(unansweredMs ?? QUERY_SESSION_MS, async (session) => {
      // This server may not have seen another session's node yet. On a leader, a `sync` can also overtake a write in
      // flight.
      await (unansweredMs === undefined ? session.sync() : session.confirm(queuePath));
      const nodes = nodesOf(attempt, (await session.children(queuePath)) ?? []);
      return (await Promise.all(nodes.map((node) => session.remove(`${queuePath}/${node}`)))).includes(true);
    });
    if (unansweredMs !== undefined) this.#unanswered.delete(attempt);
    return isGone;
  }

  /** Each waiter watches only its predecessor, so a release wakes one. */
  async *released(name: string, signal: AbortSignal, attempt?: string): AsyncGenerator<void, void> {
    // A waiter has a queue entry, and keeps its session alive.
    const entry = [...this.#places.values()].find(
      (each) => each.name === name && (attempt ?? each.attempt) === each.attempt,
    );
    if (entry === undefined) return;
    const { session } = entry;
    const queuePath = this.#queuePath(name);
    if (attempt === undefined) {
      while ((await session.children(queuePath)) !== undefined && (await session.untilChanged(queuePath, signal)))
        yield;
      return;
    }
    while (!signal.aborted) {
      const queue = await inOrder(session, queuePath, (await session.children(queuePath)) ?? []);
      const before = queue[queue.findIndex((node) => node.startsWith(attempt)) - 1];
      if (before === undefined) return yield;
      if (!(await session.untilChanged(`${queuePath}/${before}`, signal))) return;
      yield;
    }
  }

  /** Returns the path of the node that exists for as long as the lease is held. */
  async find(session: Session, { name, token }: Fence): Promise<string | undefined> {
    const known = this.#places.get(token);
    if (known !== undefined) return known.name === name && known.hasWon === true ? known.path : undefined;
    const first = await this.#first(session, name);
    return first?.token === token ? first.path : undefined;
  }

  holder(name: string): Promise<bigint | undefined> {
    this.#sweep();
    return this.#sessions.on(QUERY_SESSION_MS, async (session) => (await this.#first(session, name))?.token);
  }

  async #first(session: Session, name: string): Promise<Pick<QueueEntry, 'path' | 'token'> | undefined> {
    const queuePath = this.#queuePath(name);
    await session.sync();
    const first = await firstOf(session, queuePath, (await session.children(queuePath)) ?? []);
    const path = `${queuePath}/${first}`;
    const stat = first === undefined ? undefined : await session.stat(path);
    return stat && { path, token: stat.createdBy };
  }

  #sweep(): void {
    const now = this.#clock.monotonic();
    if (now < this.#sweepAt) return;
    this.#sweepAt = now + SWEEP_MS;
    // An attempt with a request in flight still wants its node, and may already have seen it at the head.
    for (const { name, attempt, until } of this.#places.values())
      if (until < now && !this.#takes.has(attempt)) this.#owed.set(attempt, name);
    if (!this.#stragglers.isEmpty) this.#oweStragglers(now);
    // A failed release stays pending.
    for (const [attempt, name] of this.#owed)
      if (!this.#takes.has(attempt) && !this.#releases.has(attempt)) this.release(name, attempt).catch(() => {});
  }

  #oweStragglers(now: number): void {
    const queued = new Set([...this.#places.values()].map(({ attempt }) => attempt));
    // A release in flight may know of only one node.
    const isWanted = (attempt: string): boolean =>
      queued.has(attempt) || this.#takes.has(attempt) || this.#releases.has(attempt);
    for (const [attempt, name] of this.#stragglers.due(now, isWanted)) this.#owed.set(attempt, name);
  }

  held(prefix: string): Promise<readonly HeldLease[]> {
    // This call also keeps a session alive, so sweep first.
    this.#sweep();
    return this.#sessions.on(QUERY_SESSION_MS, async (session) => {
      await session.sync();
      const names = ((await session.children(`${this.#prefix}/lock`)) ?? []).map(nameOf);
      const look = async (name: string): Promise<HeldLease | undefined> => {
        const queue = (await session.children(this.#queuePath(name))) ?? [];
        const first = await firstOf(session, this.#queuePath(name), queue);
        const stat = first === undefined ? undefined : await session.stat(`${this.#queuePath(name)}/${first}`);
        // An empty queue remains for a while.
        return stat && { name, token: stat.createdBy, since: stat.createdAt, waiting: queue.length - 1 };
      };
      const meant = names.filter((each) => each.startsWith(prefix)).sort();
      return readEach(meant, look, CONCURRENT_READS);
    });
  }

  #queuePath(name: string): string {
    return `${this.#prefix}/lock/${pathPart(name)}`;
  }
}

const nodesOf = (attempt: string, queue: readonly string[]): string[] =>
  queue.filter((node) => node.startsWith(attempt));

/** Sorts the nodes, which the server lists in any order: by sequence number, or by creation if that has overflowed. */
async function inOrder(session: Session, queuePath: string, queue: readonly string[]): Promise<string[]> {
  const numbers = queue.map((node) => Number(node.slice(node.lastIndexOf('-') + 1)));
  const madeBy = async (node: string): Promise<bigint | number> =>
    (await session.stat(`${queuePath}/${node}`))?.createdBy ?? Number.POSITIVE_INFINITY;
  const ranks = numbers.every((number) => number < NUMBERS_MAX) ? numbers : await Promise.all(queue.map(madeBy));
  return [...queue.keys()].sort((a, b) => (ranks[a]! < ranks[b]! ? -1 : 1)).map((at) => queue[at]!);
}

async function firstOf(session: Session, queuePath: string, queue: readonly string[]): Promise<string | undefined> {
  return (await inOrder(session, queuePath, queue))[0];
}
