/** Collects the changes of one partitioned store from the change logs of all storage nodes. */

import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { ByteReader, ByteWriter, Instant } from '@quorate/patterns/base';
import { CoreError } from '../../../protocol/errors.ts';
import { majority } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import { type PartitionRpc, RequestType } from '../rpc/partition-rpc.ts';
import {
  type Changed,
  type ChangeLog,
  type LogPage,
  type LogPosition,
  logPageIn,
  type SubscribedStore,
  writePoll,
} from './change-log.ts';

const POLL_TIMEOUT_MS = 10_000;
const RETRY_MS = 500;
/** Reports of the same change by several replicas are deduplicated within this many changes. */
const KNOWN_MAX = 10_000;
/**
 * A change that too few replicas have for a quorum read is reported after this time anyway, and again once enough have
 * it.
 */
const QUORUM_WAIT_MS = 200;

interface PendingChange {
  readonly key: string;
  /** The nodes that have reported the change. */
  readonly reportedBy: Set<string>;
  isReadable: boolean;
}

export interface ChangeSubscriptionOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly changeLog: ChangeLog;
}

export interface Follower {
  changed(key: string): void;
  /** Ends the subscription. */
  failed(error: CoreError): void;
}

export class ChangeSubscription implements Disposable {
  readonly #options: ChangeSubscriptionOptions;
  readonly #store: SubscribedStore;
  readonly #follower: Follower;
  readonly #positions: Map<string, LogPosition> = new Map();
  readonly #polling: Set<string> = new Set();
  readonly #known: Map<string, PendingChange> = new Map();
  /** Changes that have not been reported yet, with their deadlines, earliest first. */
  readonly #unreported: Map<PendingChange, Instant> = new Map();
  #reportTimer: Disposable | undefined;
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(options: ChangeSubscriptionOptions, store: SubscribedStore, follower: Follower) {
    this.#options = options;
    this.#store = store;
    this.#follower = follower;
    this.#pollAll();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    this.#reportTimer?.[Symbol.dispose]();
  }

  /** Starts polling each reachable storage node that is not being polled. */
  #pollAll(): void {
    const { env, ring, rpc } = this.#options;
    if (this.#isClosed) return;
    for (const name of new Set([rpc.self, ...ring.storageNodes.map(({ name }) => name)]))
      if (!this.#polling.has(name) && rpc.isUp(name)) void this.#poll(name);
    this.#timer = after(env, RETRY_MS, () => this.#pollAll());
  }

  async #poll(name: string): Promise<void> {
    this.#polling.add(name);
    for (let page = await this.#ask(name); page !== undefined; page = await this.#ask(name)) {
      if (this.#isClosed) break;
      this.#positions.set(name, page);
      if (page.isMissing) this.#fail();
      else this.#receive(name, page.changed);
    }
    this.#polling.delete(name);
  }

  /** Returns undefined if the node does not respond. */
  async #ask(name: string): Promise<LogPage | undefined> {
    const { rpc, changeLog } = this.#options;
    if (this.#isClosed) return undefined;
    const writer = new ByteWriter(64);
    writer.u8(RequestType.changeLog);
    writePoll(this.#store, this.#positions.get(name) ?? { run: '', count: 0 }, writer);
    const payload = writer.take();
    const answer =
      name === rpc.self
        ? await changeLog.answer(new ByteReader(payload.subarray(1)))
        : await rpc.request(name, payload, POLL_TIMEOUT_MS);
    return answer instanceof Uint8Array ? logPageIn(answer) : undefined;
  }

  /**
   * A subscriber reads the keys that are reported, so a change is reported once every read quorum includes a node that
   * has it.
   */
  #receive(from: string, changes: readonly Changed[]): void {
    const { env, ring } = this.#options;
    const { replicas } = this.#store;
    // A node that is still becoming an owner does not count for reads.
    const enough = majority(replicas) + (ring.all(replicas).some((placement) => placement?.isMoving) ? 1 : 0);
    for (const { key, mark } of changes) {
      const name = `${mark} ${key}`;
      const change = this.#known.get(name) ?? { key, reportedBy: new Set(), isReadable: false };
      if (change.reportedBy.size === 0) {
        this.#known.set(name, change);
        if (this.#known.size > KNOWN_MAX) this.#known.delete(this.#known.keys().next().value!);
        this.#unreported.set(change, Instant.add(env.clock.monotonic(), QUORUM_WAIT_MS));
      }
      if (change.isReadable || change.reportedBy.add(from).size < enough) continue;
      change.isReadable = true;
      this.#report(change);
    }
    if (this.#reportTimer === undefined) this.#reportOverdue();
  }

  #reportOverdue(): void {
    const { clock, timers } = this.#options.env;
    this.#reportTimer = undefined;
    for (const [change, at] of this.#unreported) {
      if (this.#isClosed) return;
      if (at <= clock.monotonic()) this.#report(change);
      else {
        this.#reportTimer = timers.at(at, () => this.#reportOverdue());
        return;
      }
    }
  }

  #report(change: PendingChange): void {
    this.#unreported.delete(change);
    if (!this.#isClosed) this.#follower.changed(change.key);
  }

  #fail(): void {
    const message = `changes of store "${this.#store.namespace}" were missed, because this process was unreachable for too long: read the current values, and subscribe again`;
    this.#follower.failed(new CoreError('unavailable', message, { retryable: true }));
  }
}
