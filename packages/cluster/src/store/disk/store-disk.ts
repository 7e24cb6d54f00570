/**
 * What a process that shares data has on its disk: a log of all changes, and now and then a snapshot of everything, after which the log is cut.
 *
 * What was lost of it costs only that much: changes are merged in any order, so whatever can still be read counts, and the rest comes from the others. That is why a
 * process that finds damage says so (`forgotten`), until it has asked them.
 */
import type { Env } from '@quorate/env';
import { reasonOf } from '@quorate/patterns/base';
import { idOf } from '../../protocol/id-of.ts';
import { hasBegun, readDataDirectoryOwner } from '../../storage/index.ts';
import { PRESENCE, Records, type Update } from '../records/records.ts';
import { writeUpdates } from '../replication/codec.ts';
import { adoption } from './adoption.ts';
import type { Write } from './content.ts';
import { DurableContent } from './durable-content.ts';
import { noteLoss, readLoss, settleLoss } from './loss.ts';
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
  /** What this process has of stores with `replicas`. */
  readonly shares: Shares = new Shares(this.records);
  readonly #env: DiskEnv;
  readonly #opened: Opened;
  readonly #logBytesMin: number;
  #common!: DurableContent;
  #keptShares!: DurableContent;
  #forgotten: string | undefined;
  /** The last change of the note that says so. */
  #noting: Promise<void> | undefined;
  #cutting: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  private constructor(env: DiskEnv, opened: Opened, logBytes: number) {
    this.#env = env;
    this.#opened = opened;
    this.#logBytesMin = logBytes;
  }

  /** Rejects with `StorageError` when the directory cannot be used, and with `DiskError`. */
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

  /** Whether a directory has data of that cluster; undefined when it does not say. */
  static async isOf(env: Pick<Env, 'disk'>, path: string, cluster: string): Promise<boolean | undefined> {
    const owner = await readDataDirectoryOwner(env, path).catch(() => undefined);
    return owner && owner.clusterId === idOf('data', cluster);
  }

  /** Not one that was emptied, nor a folder of somebody else's. */
  static async mayHaveDataOf(env: Pick<Env, 'disk'>, path: string, cluster: string): Promise<boolean> {
    return (await StoreDisk.isOf(env, path, cluster)) ?? hasBegun(env.disk, path);
  }

  /**
   * Merges what another directory has of stores without `replicas`. `finish` is awaited once that is on this disk, while the other is still held. Rejects as `open` does, and
   * with `TypeError`, after the rest, for a store that has another type there.
   */
  async adopt(cluster: string, path: string, finish: () => Promise<void>): Promise<void> {
    const left = await openStorage(this.#env, { cluster, directories: [path] });
    try {
      for await (const _ of adoption(this.records, left)) {
        await (this.written() ?? new Promise<void>((resolve) => this.#env.tasks.defer(resolve)));
        if (this.#closing !== undefined) throw new Error('this process has stopped meanwhile');
      }
      await finish();
    } finally {
      await closeStorage(left);
    }
  }

  /** That of `directories` which was taken. */
  get path(): string {
    return this.#opened.directory.path;
  }

  /** Nothing was there: it is the first start of this process, or its disk was replaced. */
  get isNew(): boolean {
    return !this.#opened.directory.existed;
  }

  /** What others called the process that had this before, if it kept partitions: they look for those under that name. */
  get lastName(): string | undefined {
    return this.shares.run?.name;
  }

  /** What was acknowledged here and cannot be read any more; undefined when that is nothing, or when `remembered` was called. */
  get forgotten(): string | undefined {
    return this.#forgotten;
  }

  /** Resolves with the reason when the disk has failed. Nothing is kept from then on, and the process should end. */
  get failed(): Promise<Error> {
    return this.#opened.log.failed;
  }

  /** Resolves when all that the records hold is on the disk; undefined when it is already. Rejects when the disk has failed. */
  written(): Promise<void> | undefined {
    return this.#common.written();
  }

  /** How long the oldest change has been on its way to the disk. */
  get waitingMs(): number {
    return Math.max(this.#common.waitingMs, this.#keptShares.waitingMs);
  }

  /** The next start takes it for one that has forgotten, unless `remembered` is called before. */
  lacks(why: string): void {
    if (this.#forgotten !== undefined || this.#closing !== undefined) return;
    this.#forgotten = why;
    // A disk that fails says so by its log.
    this.#noting = noteLoss(this.#env.disk, this.#opened.directory.path, why).catch(() => {});
  }

  /** All that was lost has come from another process. */
  async remembered(): Promise<void> {
    if (this.#forgotten === undefined || this.#closing !== undefined) return;
    this.#forgotten = undefined;
    this.#noting = this.#settle(this.#noting);
    await this.#noting;
  }

  async #settle(noting: Promise<void> | undefined): Promise<void> {
    try {
      await Promise.all([noting, this.written()]);
      await settleLoss(this.#env.disk, this.#opened.directory.path);
    } catch (error) {
      // The next start asks once more.
      this.#env.log.warn('this process has caught up, but could not record that on its disk', {
        reason: reasonOf(error),
      });
    }
  }

  /** Waits for what is on its way. Idempotent. */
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
    this.#keptShares = await DurableContent.open(this.#env, this.#opened, this.shares);
    const { loss } = this.#common;
    if (loss !== undefined) {
      this.#env.log.error('data on the disk is lost: it will be copied again from a process that has it', {
        why: loss,
      });
      await noteLoss(this.#env.disk, path, loss);
      await this.#common.mend();
    }
    if (this.#keptShares.loss !== undefined) {
      this.shares.doubt();
      await this.#keptShares.mend();
    }
    this.#forgotten = await readLoss(this.#env.disk, path);
    this.records.keep = (change) => this.#keep(change);
    this.shares.keepIn({
      keep: (write) => this.#keepShares(write),
      written: () => this.#keptShares.written(),
    });
  }

  #keep(change: Update): void {
    if (isAboutShares(change.namespace)) return this.shares.keepCommon(change);
    if (change.namespace === PRESENCE) return;
    this.#common.keep((to) => writeUpdates([change], to));
    this.#cutWhenLong();
  }

  #keepShares(write: Write): void {
    this.#keptShares.keep(write);
    this.#cutWhenLong();
  }

  /** Both at once: they have one log, and its oldest part goes when neither needs it. */
  #cutWhenLong(): void {
    const kept = [this.#common, this.#keptShares];
    const sum = (of: (each: DurableContent) => number): number => kept.reduce((total, each) => total + of(each), 0);
    const leastBytes = Math.max(
      this.#logBytesMin,
      sum(({ snapshotBytes }) => snapshotBytes),
    );
    if (this.#cutting !== undefined || sum(({ logBytes }) => logBytes) < leastBytes) return;
    this.#cutting = Promise.all(kept.map((each) => each.cut())).then(() => {
      this.#cutting = undefined;
    });
  }

  async #close(): Promise<void> {
    this.records.keep = undefined;
    this.shares.keepIn(undefined);
    this.#common.flush();
    this.#keptShares.flush();
    await Promise.all([this.#cutting, this.#noting]);
    await closeStorage(this.#opened);
  }
}
