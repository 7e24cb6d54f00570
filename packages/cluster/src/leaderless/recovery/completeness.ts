/**
 * Tracks whether this node has all of the fully replicated data, so that a read does not mistake a key that has not
 * arrived for one that does not exist.
 *
 * A node that starts without an intact disk cannot tell by itself. It may be the first node, or have met only nodes
 * that are just as empty. It therefore asks each peer how much data that peer has, and whether it is complete.
 */

import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { Members } from '../../membership/index.ts';
import { CoreError } from '../../protocol/errors.ts';
import type { NodeTransport } from '../../transport/index.ts';
import { TIMEOUT_MS } from '../api/store-options.ts';
import type { DataHost } from '../data-host.ts';
import type { StoreDisk } from '../disk/store-disk.ts';
import type { DataSize } from '../replication/codec.ts';

/** Size differences up to these limits can be writes in flight, and are no evidence of missing data. */
const FEW_KEYS = 100;
const FEW_BYTES = 256 * 1024;
/** Interval for asking peers again, because one that was bootstrapping itself may have finished. */
const ASK_AGAIN_MS = 1000;
const ACCEPT_LOSS = 'accept the loss with "quorate store accept-loss" or node.acceptLoss()';

type Size = Pick<DataSize, 'keys' | 'bytes'>;

const EMPTY: Size = { keys: 0, bytes: 0 };
const exceeds = (one: Size, other: Size): boolean =>
  one.keys > other.keys + FEW_KEYS || one.bytes > other.bytes + FEW_BYTES;

type State =
  /** Fetching what the peers that were present at startup have. Reads wait. */
  | { readonly kind: 'syncing'; readonly hasIntactDisk: boolean }
  /** Has met no peer with much data, and serves what it has. */
  | { readonly kind: 'provisional' }
  /** Known to lack data. Reads wait, even if the peers that have the data are gone. */
  | { readonly kind: 'bootstrapping'; readonly cause: 'new-node' | 'damaged-disk' }
  | { readonly kind: 'complete' };

export interface CompletenessOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  readonly host: Pick<DataHost, 'replicator' | 'records'>;
  readonly transport: Pick<NodeTransport, 'onReachable'>;
  readonly members: Pick<Members, 'others' | 'onChange'>;
  readonly disk: StoreDisk | undefined;
}

export class Completeness implements Disposable {
  readonly #options: CompletenessOptions;
  /** What each connected peer has reported. */
  readonly #reports: Map<NodeId, DataSize> = new Map();
  /** Wakes the calls that wait for the data. */
  readonly #waiting: Set<(error?: CoreError) => void> = new Set();
  /** Data that the caller of `expect` knows to exist outside the cluster, and to be missing here. */
  readonly #expected: Set<{ readonly obstacle: string }> = new Set();
  #state: State;
  #phase: 'starting' | 'arriving' | 'arrived' | 'closed' = 'starting';
  /** Whether the data of any peer has arrived since the start. */
  #hasSynced = false;
  #timer: Disposable | undefined;

  constructor(options: CompletenessOptions) {
    this.#options = options;
    const { host, transport, members, disk } = options;
    this.#state =
      disk?.forgotten === undefined
        ? { kind: 'syncing', hasIntactDisk: disk?.isNew === false }
        : { kind: 'bootstrapping', cause: 'damaged-disk' };
    if (this.#state.kind === 'bootstrapping') this.#askLater();
    host.replicator.stock = () => this.#ownSize;
    host.replicator.onHeard(() => this.#evaluate());
    members.onChange(() => this.#evaluate());
    transport.onReachable((peer, isReachable) => {
      this.#reports.delete(peer);
      this.#evaluate();
      if (isReachable) void this.#ask(peer);
    });
  }

  /** Whether data is still arriving from a peer that was reachable at startup. */
  get isArriving(): boolean {
    const { heard, reachable } = this.#options.host.replicator;
    return this.#phase !== 'arrived' && heard.size < reachable.size;
  }

  get isReadable(): boolean {
    return (this.#state.kind === 'provisional' || this.#state.kind === 'complete') && this.#expected.size === 0;
  }

  /** Explains why the data is not readable, and what to do. */
  get obstacle(): string {
    for (const { obstacle } of this.#expected) return `${obstacle}, or ${ACCEPT_LOSS}`;
    const { heard, reachable } = this.#options.host.replicator;
    if (this.#state.kind === 'syncing' || heard.size < reachable.size)
      return 'this process is still receiving the data of the others';
    const isDamaged = this.#state.kind === 'bootstrapping' && this.#state.cause === 'damaged-disk';
    const what = isDamaged ? "this process's disk is damaged or incomplete" : 'this process has only part of the data';
    return `${what}, and no reachable process has the rest: start one that has it, or ${ACCEPT_LOSS}`;
  }

  /** Marks the end of startup. Peers that appear later do not make this node a starting one again. */
  started(): void {
    this.#phase = this.isArriving ? 'arriving' : 'arrived';
    this.#evaluate();
  }

  /** Makes reads wait until the result is disposed. `obstacle` says what is missing, and what to do. */
  expect(obstacle: string): Disposable {
    const expected = { obstacle };
    this.#expected.add(expected);
    return {
      [Symbol.dispose]: () => {
        this.#expected.delete(expected);
        this.#wakeIfReadable();
      },
    };
  }

  /** Resolves when the data is readable, or rejects with `unavailable`. Returns undefined if it is readable now. */
  whenReadable(store: string, timeoutMs: number = TIMEOUT_MS): Promise<void> | undefined {
    if (this.isReadable) return undefined;
    if (this.#phase === 'closed') return Promise.reject(stopped());
    return new Promise((resolve, reject) => {
      const wake = (error?: CoreError): void => {
        this.#waiting.delete(wake);
        timer[Symbol.dispose]();
        if (error === undefined) resolve();
        else reject(error);
      };
      const timer = after(this.#options.env, timeoutMs, () =>
        wake(new CoreError('unavailable', `store "${store}" cannot be read: ${this.obstacle}`, { retryable: true })),
      );
      this.#waiting.add(wake);
    });
  }

  /**
   * Declares the local data complete. Returns false and does nothing if it is readable, or the rest is being
   * transferred.
   */
  acceptLoss(): boolean {
    if (!this.isLost) return false;
    this.#expected.clear();
    this.#enter({ kind: 'complete' });
    return true;
  }

  /** Whether data is missing that no reachable peer can supply. */
  get isLost(): boolean {
    const { heard, reachable } = this.#options.host.replicator;
    return !this.isReadable && this.#phase !== 'starting' && heard.size === reachable.size;
  }

  [Symbol.dispose](): void {
    this.#phase = 'closed';
    this.#timer?.[Symbol.dispose]();
    for (const wake of [...this.#waiting]) wake(stopped());
  }

  get #ownSize(): DataSize {
    const { records } = this.#options.host;
    const keys = [...records.namespaces].reduce((sum, { size }) => sum + size, 0);
    if (keys <= FEW_KEYS) records.measure();
    const size = { keys, bytes: records.bytes };
    const state = this.#state;
    // A provisional node with much data has received it from its own application.
    if (state.kind === 'provisional') return { ...size, isWhole: exceeds(size, EMPTY) };
    return { ...size, isWhole: state.kind === 'complete' || (state.kind === 'syncing' && state.hasIntactDisk) };
  }

  async #ask(peer: NodeId): Promise<void> {
    const { replicator } = this.#options.host;
    if (this.#state.kind === 'complete' || this.#phase === 'closed') return;
    const own = this.#ownSize;
    if (own.isWhole && this.#state.kind === 'provisional') return this.#enter({ kind: 'complete' });
    // A peer that reports no size counts as complete.
    const report = (await replicator.dataSizeOf(peer)) ?? { ...EMPTY, isWhole: true };
    if (!replicator.reachable.has(peer)) return;
    this.#reports.set(peer, report);
    const mayLackData = !own.isWhole && (this.#state.kind === 'syncing' || this.#state.kind === 'provisional');
    if (mayLackData && exceeds(report, own) && !replicator.heard.has(peer))
      this.#enter({ kind: 'bootstrapping', cause: 'new-node' });
    this.#evaluate();
  }

  #askLater(): void {
    const { env, host } = this.#options;
    this.#timer = after(env, ASK_AGAIN_MS, () => {
      this.#askLater();
      for (const peer of host.replicator.heard) void this.#ask(peer);
    });
  }

  #evaluate(): void {
    if (this.#phase === 'closed') return;
    const { heard, reachable } = this.#options.host.replicator;
    this.#hasSynced ||= heard.size > 0;
    if (this.#phase === 'arriving' && heard.size > 0 && heard.size === reachable.size) this.#phase = 'arrived';
    const state = this.#state;
    if (state.kind === 'complete') return;
    const synced = [...heard].flatMap((peer) => this.#reports.get(peer) ?? []);
    if (synced.some(({ isWhole }) => isWhole)) return this.#enter({ kind: 'complete' });
    // In a cluster with little data every node is provisional, so none can vouch for more than that.
    const isRepaired = state.kind === 'bootstrapping' && state.cause === 'damaged-disk' && synced.length > 0;
    if (isRepaired && !synced.some((size) => exceeds(size, EMPTY))) return this.#enter({ kind: 'provisional' });
    if (state.kind === 'syncing' && this.#phase !== 'starting' && !this.#awaitsPeer(state.hasIntactDisk))
      this.#enter({ kind: state.hasIntactDisk ? 'complete' : 'provisional' });
  }

  /** Whether a peer that is present may have data that has not arrived here. */
  #awaitsPeer(hasIntactDisk: boolean): boolean {
    const { host, members } = this.#options;
    const { heard, reachable } = host.replicator;
    if (!hasIntactDisk && reachable.size === 0) return members.others.size > 0 && !this.#hasSynced;
    return [...reachable].some((peer) => !heard.has(peer) && this.#reports.get(peer)?.isWhole !== false);
  }

  #enter(state: State): void {
    const { disk } = this.#options;
    this.#state = state;
    this.#timer?.[Symbol.dispose]();
    if (state.kind === 'bootstrapping') {
      // Without this note, a restart would take the partial disk for an intact one.
      disk?.lacks('it was new, and had not received all data yet');
      return this.#askLater();
    }
    void disk?.remembered();
    this.#wakeIfReadable();
  }

  #wakeIfReadable(): void {
    if (this.isReadable) for (const wake of [...this.#waiting]) wake();
  }
}

const stopped = (): CoreError => new CoreError('stopped', 'this node was stopped');
