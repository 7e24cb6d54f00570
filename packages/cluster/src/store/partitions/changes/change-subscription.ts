/** Collects the changes of one partitioned store from the change logs of all storage nodes. */
import type { Env } from '@quorate/env';
import { ByteReader, ByteWriter, Instant } from '@quorate/patterns/base';
import { CoreError } from '../../../protocol/errors.ts';
import { majority } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import { type PartitionRpc, RequestType } from '../rpc/partition-rpc.ts';
import {
  type Changed,
  type ChangeLog,
  type Followed,
  type Heard,
  type Told,
  toldIn,
  writeFollowed,
} from './change-log.ts';

const ASK_MS = 10_000;
const AGAIN_MS = 500;
/** Reports of the same change by several replicas are deduplicated within this many changes. */
const KNOWN_MAX = 10_000;
/**
 * A change that too few replicas have for a quorum read is reported after this time anyway, and again once enough have
 * it.
 */
const SPREAD_MS = 200;

interface Spreading {
  readonly key: string;
  /** The nodes that have reported the change. */
  readonly having: Set<string>;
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
  readonly #followed: Followed;
  readonly #follower: Follower;
  readonly #heard: Map<string, Heard> = new Map();
  readonly #asked: Set<string> = new Set();
  readonly #known: Map<string, Spreading> = new Map();
  /** Changes that have not been reported yet, with their deadlines, earliest first. */
  readonly #unnamed: Map<Spreading, Instant> = new Map();
  #naming: Disposable | undefined;
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(options: ChangeSubscriptionOptions, followed: Followed, follower: Follower) {
    this.#options = options;
    this.#followed = followed;
    this.#follower = follower;
    this.#look();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    this.#naming?.[Symbol.dispose]();
  }

  /** Starts polling each reachable storage node that is not being polled. */
  #look(): void {
    const { env, ring, rpc } = this.#options;
    if (this.#isClosed) return;
    for (const name of new Set([rpc.self, ...ring.storageNodes.map(({ name }) => name)]))
      if (!this.#asked.has(name) && rpc.isUp(name)) void this.#listen(name);
    this.#timer = env.timers.at(Instant.add(env.clock.monotonic(), AGAIN_MS), () => this.#look());
  }

  async #listen(name: string): Promise<void> {
    this.#asked.add(name);
    for (let told = await this.#ask(name); told !== undefined; told = await this.#ask(name)) {
      if (this.#isClosed) break;
      this.#heard.set(name, told);
      if (told.isMissing) this.#fail();
      else this.#hear(name, told.changed);
    }
    this.#asked.delete(name);
  }

  /** Returns undefined if the node does not respond. */
  async #ask(name: string): Promise<Told | undefined> {
    const { rpc, changeLog } = this.#options;
    if (this.#isClosed) return undefined;
    const writer = new ByteWriter(64);
    writer.u8(RequestType.changeLog);
    writeFollowed(this.#followed, this.#heard.get(name) ?? { run: '', count: 0 }, writer);
    const payload = writer.take();
    const answer =
      name === rpc.self
        ? await changeLog.answer(new ByteReader(payload.subarray(1)))
        : await rpc.request(name, payload, ASK_MS);
    return answer instanceof Uint8Array ? toldIn(answer) : undefined;
  }

  /**
   * A subscriber reads the keys that are reported, so a change is reported once every read quorum includes a node that
   * has it.
   */
  #hear(from: string, changes: readonly Changed[]): void {
    const { env, ring } = this.#options;
    const { replicas } = this.#followed;
    // A node that is still becoming an owner does not count for reads.
    const enough = majority(replicas) + (ring.all(replicas).some((placement) => placement?.isMoving) ? 1 : 0);
    for (const { key, mark } of changes) {
      const name = `${mark} ${key}`;
      const change = this.#known.get(name) ?? { key, having: new Set(), isReadable: false };
      if (change.having.size === 0) {
        this.#known.set(name, change);
        if (this.#known.size > KNOWN_MAX) this.#known.delete(this.#known.keys().next().value!);
        this.#unnamed.set(change, Instant.add(env.clock.monotonic(), SPREAD_MS));
      }
      if (change.isReadable || change.having.add(from).size < enough) continue;
      change.isReadable = true;
      this.#name(change);
    }
    if (this.#naming === undefined) this.#nameLate();
  }

  #nameLate(): void {
    const { clock, timers } = this.#options.env;
    this.#naming = undefined;
    for (const [change, at] of this.#unnamed) {
      if (this.#isClosed) return;
      if (at <= clock.monotonic()) this.#name(change);
      else {
        this.#naming = timers.at(at, () => this.#nameLate());
        return;
      }
    }
  }

  #name(change: Spreading): void {
    this.#unnamed.delete(change);
    if (!this.#isClosed) this.#follower.changed(change.key);
  }

  #fail(): void {
    const message = `changes of store "${this.#followed.namespace}" were missed, because this process was unreachable for too long: read the current values, and subscribe again`;
    this.#follower.failed(new CoreError('unavailable', message, { retryable: true }));
  }
}
