/**
 * What a process that shares data has on its disk: a log of all changes, and now and then a snapshot of everything, after which the log is cut.
 *
 * What was lost of it costs only that much: changes are merged in any order, so whatever can still be read counts, and the rest comes from the others. That is why a
 * process that finds damage says so (`forgotten`), until it has asked them.
 */
import type { Env } from '@quorate/env';
import { BytesError, reasonOf } from '@quorate/patterns/base';
import { idOf } from '../../protocol/id-of.ts';
import {
  type DataDirectory,
  hasLostItsLog,
  type LogOwner,
  type LogStore,
  markBegun,
  openDataDirectory,
  openLogStore,
  openSnapshotStore,
  readDataDirectoryOwner,
  StorageError,
} from '../../storage/index.ts';
import { writeChanges } from '../codec.ts';
import { type Change, PRESENCE, Records } from '../records.ts';
import { adoption } from './adoption.ts';
import { CommonData } from './common-data.ts';
import type { Write } from './content.ts';
import { KeptContent, type Storage } from './kept-content.ts';
import { noteLoss, readLoss, settleLoss } from './loss.ts';
import { isAboutShares, Shares } from './shares.ts';

export interface StoreDiskOptions {
  /** As of the node. */
  readonly cluster: string;
  /** The first that no other process holds is taken, and made if need be. */
  readonly directories: readonly string[];
  /** The log is cut when it has at least so many bytes, and as many as the last snapshot. Default 16 MiB. */
  readonly logBytes?: number | undefined;
  /** Awaited before a directory is tried, and disposed afterwards. */
  readonly enter?: ((path: string) => Promise<AsyncDisposable | undefined>) | undefined;
}

type DiskEnv = Pick<Env, 'disk' | 'log' | 'random' | 'clock' | 'timers' | 'tasks'>;

interface Opened extends Storage {
  readonly directory: DataDirectory;
}

const LOG_BYTES = 16 * 1024 * 1024;
const ZERO_AHEAD_BYTES = 1024 * 1024;
export class StoreDisk implements AsyncDisposable {
  readonly records: Records = new Records();
  /** What this process has of stores with `replicas`. */
  readonly shares: Shares = new Shares(this.records);
  readonly #env: DiskEnv;
  readonly #opened: Opened;
  readonly #logBytesMin: number;
  #common!: KeptContent;
  #keptShares!: KeptContent;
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
    const { cluster, logBytes = LOG_BYTES } = options;
    // Any process may go on with the data of any other.
    const owner = { clusterId: idOf('data', cluster), nodeId: 1 };
    const directory = await firstFree(env, owner, options);
    let log: LogStore | undefined;
    try {
      const snapshots = await openSnapshotStore(env, directory.snapshotsPath, owner);
      const isGone = await hasLostItsLog(env.disk, directory);
      const loss = isGone ? `${directory.logPath} is gone` : undefined;
      log = await openLogStore(env, directory.logPath, {
        ...owner,
        loss,
        segmentBytes: logBytes / 4,
        zeroAheadBytes: Math.min(logBytes / 4, ZERO_AHEAD_BYTES),
      });
      await markBegun(env.disk, directory);
      const disk = new StoreDisk(env, { directory, log, snapshots }, logBytes);
      await disk.#load();
      if (directory.reclaim !== undefined) {
        env.log.warn('quorate.json was damaged or gone, and is written anew', { directory: directory.path });
        await directory.reclaim();
      }
      return disk;
    } catch (error) {
      await log?.close();
      await directory[Symbol.asyncDispose]();
      if (!(error instanceof BytesError || error instanceof TypeError)) throw error;
      throw new StorageError('version', `${directory.path} cannot be read: ${error.message}`, { cause: error });
    }
  }

  /** Whether a directory has data of that cluster; undefined when it does not say. */
  static async isOf(env: Pick<Env, 'disk'>, path: string, cluster: string): Promise<boolean | undefined> {
    const owner = await readDataDirectoryOwner(env, path).catch(() => undefined);
    return owner && owner.clusterId === idOf('data', cluster);
  }

  /** Resolves when all that `left` has of stores without `replicas` is on this disk too. Rejects with `TypeError`, after the rest, for a store that has another type there. */
  async adopt(left: StoreDisk): Promise<void> {
    const slices = adoption(this.records, left.records);
    let slice = slices.next();
    for (; slice.done !== true && this.#closing === undefined; slice = slices.next())
      await (this.written() ?? new Promise<void>((resolve) => this.#env.tasks.defer(resolve)));
    if (slice.done !== true || this.#closing !== undefined) throw new Error('this process has stopped meanwhile');
    await this.written();
    if (slice.value.size > 0) throw new TypeError(`${[...slice.value].join(', ')}: of another type there`);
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
      this.#env.log.warn('what was lost is here again, which could not be written down', { reason: reasonOf(error) });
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
    const common = new CommonData(this.records, (name) => name !== PRESENCE && !isAboutShares(name));
    this.#common = await KeptContent.open(this.#env, this.#opened, common);
    this.#keptShares = await KeptContent.open(this.#env, this.#opened, this.shares);
    const { loss } = this.#common;
    if (loss !== undefined) {
      this.#env.log.error('data on the disk is lost: it comes again from a process that has it', { why: loss });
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

  #keep(change: Change): void {
    if (isAboutShares(change.namespace)) return this.shares.keepCommon(change);
    if (change.namespace === PRESENCE) return;
    this.#common.keep((to) => writeChanges([change], to));
    this.#cutWhenLong();
  }

  #keepShares(write: Write): void {
    this.#keptShares.keep(write);
    this.#cutWhenLong();
  }

  /** Both at once: they have one log, and its oldest part goes when neither needs it. */
  #cutWhenLong(): void {
    const kept = [this.#common, this.#keptShares];
    const sum = (of: (each: KeptContent) => number): number => kept.reduce((total, each) => total + of(each), 0);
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
    await this.#opened.log.close();
    await this.#opened.directory[Symbol.asyncDispose]();
  }
}

/** The first that no other process holds. */
async function firstFree(env: DiskEnv, owner: LogOwner, options: StoreDiskOptions): Promise<DataDirectory> {
  const { cluster, directories, enter } = options;
  const [path, ...others] = directories;
  const entered = await enter?.(path!);
  try {
    return await openDataDirectory(env, path!, owner, 'reclaim').finally(() => entered?.[Symbol.asyncDispose]());
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    if (error.code === 'in-use' && others.length > 0) return firstFree(env, owner, { ...options, directories: others });
    if (error.code !== 'foreign') throw error;
    const message = `${path} holds data of another application than "${cluster}": give it the name that it had (cluster, or the clusterToken of a node), or choose another directory`;
    throw new StorageError('foreign', message, { cause: error });
  }
}
