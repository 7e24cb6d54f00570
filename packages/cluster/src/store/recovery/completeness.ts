/**
 * Whether what a process has is a part of the data, and not merely older. One that began without a whole disk cannot tell by itself: it may be the first, or have met others that are
 * as empty. So it asks each whom it meets how much that one has.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { NodeTransport } from '../../transport/index.ts';
import type { DataHost } from '../data-host.ts';
import type { StoreDisk } from '../disk/store-disk.ts';
import type { DataSize } from '../replication/codec.ts';

/** So much comes in a moment. */
const FEW_KEYS = 100;
const FEW_BYTES = 256 * 1024;
/** One that was being filled itself may be whole by then. */
const AGAIN_MS = 1000;

type Size = Pick<DataSize, 'keys' | 'bytes'>;

const NOTHING: Size = { keys: 0, bytes: 0 };
const exceeds = (one: Size, other: Size): boolean =>
  one.keys > other.keys + FEW_KEYS || one.bytes > other.bytes + FEW_BYTES;

export class Filling implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #host: Pick<DataHost, 'replicator' | 'records'>;
  readonly #disk: StoreDisk | undefined;
  readonly #wasDamaged: boolean;
  /** Those that have said so. */
  readonly #whole: Set<NodeId> = new Set();
  /** `unknown`: it has met nobody who has much. */
  #state: 'unknown' | 'part' | 'whole';
  #hasArrived = false;
  #timer: Disposable | undefined;

  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    host: Pick<DataHost, 'replicator' | 'records'>,
    transport: Pick<NodeTransport, 'onReachable'>,
    disk: StoreDisk | undefined,
  ) {
    this.#env = env;
    this.#host = host;
    this.#disk = disk;
    this.#wasDamaged = disk?.forgotten !== undefined;
    this.#state = disk?.isNew === false && !this.#wasDamaged ? 'whole' : 'unknown';
    host.replicator.stock = () => this.#stock;
    host.replicator.onHeard(() => this.#look());
    transport.onReachable((peer, isReachable) => {
      this.#whole.delete(peer);
      this.#look();
      if (isReachable) void this.#ask(peer);
    });
  }

  /** It has not had the data of all whom it reached at its start. */
  get isArriving(): boolean {
    const { heard, reachable } = this.#host.replicator;
    return !this.#hasArrived && heard.size < reachable.size;
  }

  /** Also when those have gone from whom the rest was coming. */
  get hasOnlyPart(): boolean {
    return this.#state === 'part';
  }

  /** The process waits no longer. Whom it meets later does not make it one that is starting. */
  start(): void {
    this.#hasArrived = !this.isArriving;
  }

  [Symbol.dispose](): void {
    this.#state = 'whole';
    this.#timer?.[Symbol.dispose]();
  }

  get #stock(): DataSize {
    const { records } = this.#host;
    const keys = [...records.namespaces].reduce((sum, { size }) => sum + size, 0);
    if (keys <= FEW_KEYS) records.measure();
    const size = { keys, bytes: records.bytes };
    return { ...size, isWhole: this.#state === 'unknown' ? exceeds(size, NOTHING) : this.#state === 'whole' };
  }

  async #ask(peer: NodeId): Promise<void> {
    const { replicator } = this.#host;
    if (this.#state === 'whole') return;
    const own = this.#stock;
    // It has got that by serving.
    if (own.isWhole && !this.#wasDamaged) return this.#settle();
    const told = await replicator.dataSizeOf(peer);
    if (!replicator.reachable.has(peer)) return;
    // An earlier build says nothing.
    if (told?.isWhole !== false) this.#whole.add(peer);
    if (this.#state === 'unknown' && told !== undefined && exceeds(told, own) && !replicator.heard.has(peer)) {
      this.#state = 'part';
      if (this.#disk?.isNew === true) this.#disk.lacks('it was new, and had not got all data yet');
      this.#askLater();
    }
    this.#look();
  }

  #askLater(): void {
    const { clock, timers } = this.#env;
    this.#timer = timers.at(Instant.add(clock.monotonic(), AGAIN_MS), () => {
      this.#askLater();
      for (const peer of this.#host.replicator.heard) void this.#ask(peer);
    });
  }

  #look(): void {
    const { heard, reachable } = this.#host.replicator;
    this.#hasArrived ||= heard.size > 0 && heard.size === reachable.size;
    if (this.#state !== 'whole' && [...this.#whole].some((peer) => heard.has(peer))) this.#settle();
  }

  #settle(): void {
    this.#state = 'whole';
    this.#timer?.[Symbol.dispose]();
    if (this.#disk?.isNew === true) void this.#disk.remembered();
  }
}
