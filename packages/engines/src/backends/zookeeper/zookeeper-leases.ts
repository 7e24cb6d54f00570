/**
 * A name is a queue of nodes, one for each attempt. Who has the first one has the name, and the transaction that created it is the token. Nodes go with the session
 * that made them, and leases of one length share a session; one that nobody renews while others of its session live on is removed by these.
 */
import type { Clock } from '@quorate/env';
import { LruMap } from '@quorate/patterns/resilience';
import type { AcquireRequest, AcquireResult, Fence, HeldLease, LeaseStore } from '../../ports/backend.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { nameOf, pathPart } from './path-segment.ts';
import { codeOf, type Session, type Sessions } from './session.ts';
import { Stragglers } from './stragglers.ts';
import { UnderWay } from './under-way.ts';
import { Refused } from './wire.ts';

interface Place {
  readonly name: string;
  readonly attempt: string;
  readonly session: Session;
  readonly path: string;
  readonly token: bigint;
  /** By the clock of this process, at which its holder looks as well. */
  until: number;
  /** It was seen to be the first of its line. */
  hasWon?: true;
}

/** As often as a holder renews. */
const RENEW_PART = 6;
/** Between two looks for what nobody renews. */
const SWEEP_MS = 500;
/** For questions about names of others. */
const ASKING_MS = 10_000;
const LOOKS_AT_ONCE = 200;
/** The count of a queue that is never empty ends at 2³¹: from there on numbers come twice, or with a minus. */
const NUMBERS_MAX = 2_000_000_000;
const HEADS_MAX = 10_000;
const LENGTH_BYTES = 4;
/** Of a node, beside the path of its queue: the attempt and its number. */
const NODE_BYTES = LENGTH_BYTES + 36;

export class ZooKeeperLeases implements LeaseStore {
  readonly isTimeFixed = true;
  readonly maxConcurrentAcquires = 64;
  readonly #sessions: Sessions;
  readonly #prefix: string;
  readonly #clock: Clock;
  /** When a session ends, the paths of all its nodes are one entry of the servers' log. With one beyond `jute.maxbuffer` they may start no more (ZOOKEEPER-4306). */
  readonly #pathsMaxBytes: number;
  /** By their tokens. */
  readonly #places = new Map<bigint, Place>();
  /**
   * Names by attempts whose nodes are to go, until they are known to have. Others of their session keep it alive, and so what these have left in the queue. Such a node
   * must never count as had: its removal may be on its way.
   */
  readonly #owed = new Map<string, string>();
  /** Attempts whose node was asked for without an answer, with the time of that session, until it has looked. */
  readonly #unanswered = new Map<string, number>();
  readonly #stragglers = new Stragglers();
  readonly #takes = new UnderWay();
  readonly #releases = new UnderWay();
  /** By name: the node that was found first, and when to ask whose it is. */
  readonly #heads = new LruMap<{ readonly node: string; readonly askAt: number }>(HEADS_MAX);
  #sweepAt = 0;
  /** Of the paths of nodes that are being made. */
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
      // One that was given up may still go on, and both would make a node.
      if (this.#takes.has(attempt)) await this.#takes.ended(attempt);
      while (this.#releases.has(attempt)) await this.#releases.ended(attempt);
      if (this.#owed.has(attempt)) await this.release(name, attempt);
      try {
        const taken = await this.#sessions.on(ttlMs, (session) => this.#acquire(session, request));
        // If there was such a question, its session has ended.
        this.#unanswered.delete(attempt);
        return taken;
      } catch (error) {
        // Its release may have come and gone already.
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
    const line = this.#line(name);
    const busy = { kind: 'busy', retryAfterMs: ttlMs / RENEW_PART } as const;
    // A follower may not have heard yet that it was given back.
    if (!waits) await session.sync();
    let queue = (await session.children(line)) ?? [];
    if (queue.length > 0) await this.#findOrphan(session, request, queue);
    // With a straggler it has two, and must not wait behind itself.
    const node = await firstOf(session, line, nodesOf(attempt, queue));
    if (node === undefined && queue.length > 0 && !waits) return busy;
    const place = await (node === undefined
      ? this.#enqueueIfRoom(session, request)
      : this.#found(session, request, `${line}/${node}`));
    // It went with an earlier session.
    if (place === undefined) return { ...busy, retryAfterMs: 0 };
    place.until = this.#clock.monotonic() + ttlMs;
    if (node === undefined) queue = (await session.children(line)) ?? [];
    if (place.path === `${line}/${await firstOf(session, line, queue)}`) {
      // The lease counts from this call, which has only read so far.
      if (node !== undefined) await session.confirm(place.path);
      place.hasWon = true;
      return { kind: 'taken', token: place.token };
    }
    if (!waits) await this.release(name, attempt);
    return busy;
  }

  /** Servers that have lost their last writes have a node again that was removed, and its session keeps it alive. */
  async #findOrphan(session: Session, { name, ttlMs }: AcquireRequest, queue: readonly string[]): Promise<void> {
    const node = (await firstOf(session, this.#line(name), queue))!;
    const [head, now] = [this.#heads.get(name), this.#clock.monotonic()];
    if (head?.node === node && now < head.askAt) return;
    this.#heads.set(name, { node, askAt: now + ttlMs });
    if (head?.node !== node) return;
    const stat = await session.stat(`${this.#line(name)}/${node}`);
    const attempt = node.split('-')[0]!;
    const isWanted = this.#takes.has(attempt) || [...this.#places.values()].some((place) => place.attempt === attempt);
    if (stat?.owner === session.id && !isWanted) this.#owed.set(attempt, name);
  }

  async #enqueueIfRoom(session: Session, request: AcquireRequest): Promise<Place> {
    const bytes = this.#line(request.name).length + NODE_BYTES;
    let all = this.#comingBytes + bytes;
    for (const place of this.#places.values()) if (place.session === session) all += place.path.length + LENGTH_BYTES;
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

  async #enqueue(session: Session, request: AcquireRequest): Promise<Place> {
    const line = this.#line(request.name);
    for (let attempt = 1; ; attempt++) {
      try {
        const { path, stat } = await session.queue(`${line}/${request.attempt}-`);
        return this.#remember(session, request, path, stat.createdBy);
      } catch (error) {
        if (codeOf(error) === undefined || codeOf(error) === Refused.requestTimeout) {
          this.#unanswered.set(request.attempt, request.ttlMs);
          this.#stragglers.add(request.attempt, request.name, session, this.#clock.monotonic());
        }
        // The servers remove a queue that is empty.
        if (codeOf(error) !== Refused.noNode || attempt > 3) throw error;
        await session.ensure(line, 'container');
      }
    }
  }

  /** A node of this attempt, whose creation may not have been answered. */
  async #found(session: Session, request: AcquireRequest, path: string): Promise<Place | undefined> {
    const stat = await session.stat(path);
    if (stat === undefined) return undefined;
    if (stat.owner === session.id)
      return this.#places.get(stat.createdBy) ?? this.#remember(session, request, path, stat.createdBy);
    const known = this.#places.get(stat.createdBy);
    // The nodes of a session that has ended may be listed for a moment more.
    if (known?.path === path && !known.session.isOver)
      throw new EngineError('unsupported', 'the duration of a lease cannot be changed: use the same ttlMs each time');
    await session.remove(path);
    return undefined;
  }

  #remember(session: Session, { name, attempt, ttlMs }: AcquireRequest, path: string, token: bigint): Place {
    const place = { name, attempt, session, path, token, until: this.#clock.monotonic() + ttlMs };
    // It went with an earlier session.
    for (const other of this.#places.values())
      if (other.attempt === attempt && other.name === name) this.#places.delete(other.token);
    this.#places.set(token, place);
    return place;
  }

  async renew(name: string, token: bigint, ttlMs: number): Promise<boolean> {
    this.#sweep();
    const place = this.#places.get(token);
    if (place?.name !== name || place.hasWon !== true) return false;
    try {
      // By its own session, which this keeps alive, if the leader hears of it: a server that is cut off goes on answering reads.
      await place.session.confirm(place.path);
      if ((await place.session.stat(place.path))?.createdBy === token && this.#places.has(token)) {
        place.until = this.#clock.monotonic() + ttlMs;
        return true;
      }
    } catch (error) {
      if (!place.session.isOver) throw error;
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
    const line = this.#line(name);
    const place = [...this.#places.values()].find((each) => each.attempt === attempt && each.name === name);
    const unansweredMs = this.#unanswered.get(attempt);
    if (place !== undefined) this.#places.delete(place.token);
    if (place !== undefined && unansweredMs === undefined) {
      return place.session.remove(place.path).catch((error: unknown) => {
        // With everything that lived by it.
        if (place.session.isOver) return false;
        throw error;
      });
    }
    const isGone = await this.#sessions.on(unansweredMs ?? ASKING_MS, async (session) => {
      // Its server may not have heard yet of a node that another session has made. And on a leader, a `sync` may pass a write that is under way.
      await (unansweredMs === undefined ? session.sync() : session.confirm(line));
      const nodes = nodesOf(attempt, (await session.children(line)) ?? []);
      return (await Promise.all(nodes.map((node) => session.remove(`${line}/${node}`)))).includes(true);
    });
    if (unansweredMs !== undefined) this.#unanswered.delete(attempt);
    return isGone;
  }

  /** Each watches the node before his own, so that one is woken, and not all. */
  async *released(name: string, signal: AbortSignal, attempt?: string): AsyncGenerator<void, void> {
    // Who waits has a place, and keeps its session alive.
    const place = [...this.#places.values()].find(
      (each) => each.name === name && (attempt ?? each.attempt) === each.attempt,
    );
    if (place === undefined) return;
    const { session } = place;
    const line = this.#line(name);
    if (attempt === undefined) {
      while ((await session.children(line)) !== undefined && (await session.untilChanged(line, signal))) yield;
      return;
    }
    while (!signal.aborted) {
      const queue = await inOrder(session, line, (await session.children(line)) ?? []);
      const before = queue[queue.findIndex((node) => node.startsWith(attempt)) - 1];
      if (before === undefined) return yield;
      if (!(await session.untilChanged(`${line}/${before}`, signal))) return;
      yield;
    }
  }

  /** The node that is there for as long as the lease is held. */
  async find(session: Session, { name, token }: Fence): Promise<string | undefined> {
    const known = this.#places.get(token);
    if (known !== undefined) return known.name === name && known.hasWon === true ? known.path : undefined;
    const first = await this.#first(session, name);
    return first?.token === token ? first.path : undefined;
  }

  holder(name: string): Promise<bigint | undefined> {
    this.#sweep();
    return this.#sessions.on(ASKING_MS, async (session) => (await this.#first(session, name))?.token);
  }

  async #first(session: Session, name: string): Promise<Pick<Place, 'path' | 'token'> | undefined> {
    const line = this.#line(name);
    await session.sync();
    const first = await firstOf(session, line, (await session.children(line)) ?? []);
    const path = `${line}/${first}`;
    const stat = first === undefined ? undefined : await session.stat(path);
    return stat && { path, token: stat.createdBy };
  }

  #sweep(): void {
    const now = this.#clock.monotonic();
    if (now < this.#sweepAt) return;
    this.#sweepAt = now + SWEEP_MS;
    // Who asks wants it still, and may have seen already that he is the first.
    for (const { name, attempt, until } of this.#places.values())
      if (until < now && !this.#takes.has(attempt)) this.#owed.set(attempt, name);
    if (!this.#stragglers.isEmpty) this.#oweStragglers(now);
    // What fails stays owed.
    for (const [attempt, name] of this.#owed)
      if (!this.#takes.has(attempt) && !this.#releases.has(attempt)) this.release(name, attempt).catch(() => {});
  }

  #oweStragglers(now: number): void {
    const placed = new Set([...this.#places.values()].map(({ attempt }) => attempt));
    // A release that is under way may know of one node only.
    const isWanted = (attempt: string): boolean =>
      placed.has(attempt) || this.#takes.has(attempt) || this.#releases.has(attempt);
    for (const [attempt, name] of this.#stragglers.due(now, isWanted)) this.#owed.set(attempt, name);
  }

  held(prefix: string): Promise<readonly HeldLease[]> {
    // It keeps a session alive, too.
    this.#sweep();
    return this.#sessions.on(ASKING_MS, async (session) => {
      await session.sync();
      const names = ((await session.children(`${this.#prefix}/lock`)) ?? []).map(nameOf);
      const look = async (name: string): Promise<HeldLease | undefined> => {
        const queue = (await session.children(this.#line(name))) ?? [];
        const first = await firstOf(session, this.#line(name), queue);
        const stat = first === undefined ? undefined : await session.stat(`${this.#line(name)}/${first}`);
        // Queues stay for a while when they are empty.
        return stat && { name, token: stat.createdBy, since: stat.createdAt, waiting: queue.length - 1 };
      };
      const meant = names.filter((each) => each.startsWith(prefix)).sort();
      return readEach(meant, look, LOOKS_AT_ONCE);
    });
  }

  #line(name: string): string {
    return `${this.#prefix}/lock/${pathPart(name)}`;
  }
}

const nodesOf = (attempt: string, queue: readonly string[]): string[] =>
  queue.filter((node) => node.startsWith(attempt));

/** By the number that the server put after each name, or else by when they were made; it lists them in any order. */
async function inOrder(session: Session, line: string, queue: readonly string[]): Promise<string[]> {
  const numbers = queue.map((node) => Number(node.slice(node.lastIndexOf('-') + 1)));
  const madeBy = async (node: string): Promise<bigint | number> =>
    (await session.stat(`${line}/${node}`))?.createdBy ?? Number.POSITIVE_INFINITY;
  const ranks = numbers.every((number) => number < NUMBERS_MAX) ? numbers : await Promise.all(queue.map(madeBy));
  return [...queue.keys()].sort((a, b) => (ranks[a]! < ranks[b]! ? -1 : 1)).map((at) => queue[at]!);
}

async function firstOf(session: Session, line: string, queue: readonly string[]): Promise<string | undefined> {
  return (await inOrder(session, line, queue))[0];
}
