/**
 * A store node's persistence: a write-ahead log of all changes, truncated by occasional snapshots.
 *
 * Damage loses only the damaged part. Changes merge in any order, so everything readable is used, and the rest comes
 * from peers. Until it has, the disk reports that it is incomplete (`forgotten`).
 */
import type { Env } from '@quorate/env';
import { reasonOf } from '@quorate/patterns/base';
import { idOf } from '../../protocol/id-of.ts';
import { hasBegun, readDataDirectoryOwner } from '../../storage/index.ts';
import { isBlock, PRESENCE, Records, type Update } from '../records/records.ts';
import { writeUpdates } from '../replication/codec.ts';
import { adoption } from './adoption.ts';
import type { Write } from './content.ts';
import { DurableContent } from './durable-content.ts';
import { readLoss, removeLossMarker, writeLossMarker } from './loss-marker.ts';
import {
  closeStorage,
  type DiskEnv,
  LOG_BYTES,
  type Opened,
  openStorage,
  type StoreDiskOptions,
  unreadable,
} from './opening.ts';
import { ReplicatedData } from './replicated-data.ts';
import { isAboutShares, Shares } from './shares.ts';

export class StoreDisk implements AsyncDisposable {
  readonly records: Records = new Records();
  /** This process's part of the stores with `replicas`. */
  readonly shares: Shares = new Shares(this.records);
  readonly #env: DiskEnv;
  readonly #opened: Opened;
  readonly #logBytesMin: number;
  #common!: DurableContent;
  #partitioned!: DurableContent;
  /** The size of the bulk copies that were logged since the last snapshot. */
  #bulkBytes = 0;
  #forgotten: string | undefined;
  /** The last pending change of the marker file. */
  #markerWrite: Promise<void> | undefined;
  #compacting: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  private constructor(env: DiskEnv, opened: Opened, logBytes: number) {
    this.#env = env;
    this.#opened = opened;
    this.#logBytesMin = logBytes;
  }

  /** Opens and loads a directory. Rejects with `StorageError` if it cannot be used, or with `DiskError`. */
  static async open(env: DiskEnv, options: StoreDiskOptions): Promise<StoreDisk> {
    const opened = await openStorage(env, options);
    const { directory } = opened;
    try {
      const disk = new StoreDisk(env, opened, options.logBytes ?? LOG_BYTES);
      await disk.#load();
      if (directory.reclaim !== undefined) {
        env.log.warn('quorate.json was damaged or missing, and is being rewritten', { directory: directory.path });
        await directory.reclaim();
      }
      return disk;
    } catch (error) {
      await closeStorage(opened);
      throw unreadable(directory, error);
    }
  }

  /** Whether a directory belongs to the cluster. Resolves with undefined if it does not record its owner. */
  static async isOf(env: Pick<Env, 'disk'>, path: string, cluster: string): Promise<boolean | undefined> {
    const owner = await readDataDirectoryOwner(env, path).catch(() => undefined);
    return owner && owner.clusterId === idOf('data', cluster);
  }

  /** False for a directory that was emptied or belongs to something else. */
  static async mayHaveDataOf(env: Pick<Env, 'disk'>, path: string, cluster: string): Promise<boolean> {
    return (await StoreDisk.isOf(env, path, cluster)) ?? hasBegun(env.disk, path);
  }

  /**
   * Merges the fully replicated stores of another directory. `finish` is awaited once the data is durable here, while
   * the other directory is still locked.
   *
   * Rejects like `open`. If a store has another type there, the rest is merged and the call rejects with `TypeError`.
   */
  async adopt(cluster: string, path: string, finish: () => Promise<void>): Promise<void> {
    const left = await openStorage(this.#env, { cluster, directories: [path] });
    try {
      for await (const _ of adoption(this.records, left)) {
        await (this.written() ?? new Promise<void>((resolve) => this.#env.tasks.defer(resolve)));
        if (this.#closing !== undefined) throw new Error('this process stopped during the merge');
      }
      await finish();
    } finally {
      await closeStorage(left);
    }
  }

  /** The one of `directories` that is in use. */
  get path(): string {
    return this.#opened.directory.path;
  }

  /** Whether the directory was empty, because this is the first start or the disk was replaced. */
  get isNew(): boolean {
    return !this.#opened.directory.existed;
  }

  /**
   * The name of the last process that stored partitions here. Other processes look for those partitions under that
   * name.
   */
  get lastName(): string | undefined {
    return this.shares.run?.name;
  }

  /** Why acknowledged data is missing from this disk. Undefined if none is, or after {@link remembered}. */
  get forgotten(): string | undefined {
    return this.#forgotten;
  }

  /** Resolves with the error if the disk fails. Nothing is stored from then on, and the process should exit. */
  get failed(): Promise<Error> {
    return this.#opened.log.failed;
  }

  /**
   * Resolves when all fully replicated data is durable, or returns undefined if it already is. Rejects if the disk has
   * failed.
   */
  written(): Promise<void> | undefined {
    return this.#common.written();
  }

  /** How long the oldest pending change has been waiting for the disk. */
  get waitingMs(): number {
    return Math.max(this.#common.waitingMs, this.#partitioned.waitingMs);
  }

  /** Marks the disk as incomplete, also for later starts, until {@link remembered} is called. */
  lacks(why: string): void {
    if (this.#forgotten !== undefined || this.#closing !== undefined) return;
    this.#forgotten = why;
    // A failing disk is reported through the log store.
    this.#markerWrite = writeLossMarker(this.#env.disk, this.#opened.directory.path, why).catch(() => {});
  }

  /** Records that all missing data has been received from a peer. */
  async remembered(): Promise<void> {
    if (this.#forgotten === undefined || this.#closing !== undefined) return;
    this.#forgotten = undefined;
    this.#markerWrite = this.#settle(this.#markerWrite);
    await this.#markerWrite;
  }

  async #settle(markerWrite: Promise<void> | undefined): Promise<void> {
    try {
      await Promise.all([markerWrite, this.written()]);
      await removeLossMarker(this.#env.disk, this.#opened.directory.path);
    } catch (error) {
      // The next start will fetch the data again.
      this.#env.log.warn('this process has caught up, but could not record that on its disk', {
        reason: reasonOf(error),
      });
    }
  }

  /** Waits for pending writes and closes the directory. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #load(): Promise<void> {
    const { path } = this.#opened.directory;
    const common = new ReplicatedData(this.records, (name) => name !== PRESENCE && !isAboutShares(name));
    this.#common = await DurableContent.open(this.#env, this.#opened, common);
    this.#partitioned = await DurableContent.open(this.#env, this.#opened, this.shares);
    const { loss } = this.#common;
    if (loss !== undefined) {
      this.#env.log.error('data on the disk is lost: it will be copied again from a process that has it', {
        why: loss,
      });
      await writeLossMarker(this.#env.disk, path, loss);
      await this.#common.repair();
    }
    if (this.#partitioned.loss !== undefined) {
      this.shares.doubt();
      await this.#partitioned.repair();
    }
    this.#forgotten = await readLoss(this.#env.disk, path);
    this.records.keep = (change, isBulk = false) => this.#keep(change, isBulk);
    this.shares.keepIn({
      keep: (write) => this.#keepShares(write),
      written: () => this.#partitioned.written(),
    });
  }

  #keep(change: Update, isBulk: boolean): void {
    if (isAboutShares(change.namespace)) return this.shares.keepCommon(change);
    if (change.namespace === PRESENCE) return;
    if (isBulk && isBlock(change)) this.#bulkBytes += change.records.length;
    this.#common.keep((to) => writeUpdates([change], to));
    this.#compactIfLarge();
  }

  #keepShares(write: Write): void {
    this.#partitioned.keep(write);
    this.#compactIfLarge();
  }

  /** Snapshots both contents together, because the shared log can be truncated only where neither needs it. */
  #compactIfLarge(): void {
    if (this.#compacting !== undefined) return;
    // A bulk copy holds only new keys, in the form that a snapshot would write, so it counts as part of the snapshot.
    const snapshotBytes = this.#common.snapshotBytes + this.#partitioned.snapshotBytes + this.#bulkBytes;
    const logBytes = this.#common.logBytes + this.#partitioned.logBytes - this.#bulkBytes;
    if (logBytes < Math.max(this.#logBytesMin, snapshotBytes)) return;
    this.#bulkBytes = 0;
    this.#compacting = Promise.all([this.#common.compact(), this.#partitioned.compact()]).then(() => {
      this.#compacting = undefined;
    });
  }

  async #close(): Promise<void> {
    this.records.keep = undefined;
    this.shares.keepIn(undefined);
    this.#common.flush();
    this.#partitioned.flush();
    await Promise.all([this.#compacting, this.#markerWrite]);
    await closeStorage(this.#opened);
  }
}
