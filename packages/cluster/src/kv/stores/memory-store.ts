import type { Env } from '@quorate/env';
import { sleepUnlessAborted } from '@quorate/env/async';
import { binaryFromBytes, offAbort, onAbort } from '@quorate/patterns/base';
import { SortedArrayMap } from '@quorate/patterns/transactions';
import { abortError } from '../errors.ts';
import type { Page, Span } from '../reads/spans.ts';
import {
  type KvCallOptions,
  type KvCheck,
  type KvCommitResult,
  KvError,
  type KvScan,
  type KvSpan,
  type KvStore,
  type KvStoredEntry,
  type KvStoreSnapshot,
  type KvWrite,
} from '../store.ts';
import { evaluateWrite } from './evaluate-write.ts';
import { VersionTable } from './version-table.ts';

/** `waitForChange` resolves at least this often, so that it notices a jump of the wall clock. */
const EXPIRY_WAIT_MAX_MS = 60_000;

const binarySpan = ({ start, end }: KvSpan): Span => ({ start: binaryFromBytes(start), end: binaryFromBytes(end) });
const versionstampOf = (commit: number): string => `${commit.toString(16).padStart(16, '0')}0000`;
/** A name that sorts by expiry time. */
const expiryName = (atMs: number, key: string): string => `${String(Math.max(0, atMs)).padStart(16, '0')}${key}`;

/** A strictly serializable {@link KvStore} in the memory of this process. Its data is lost when the process exits. */
export class MemoryKvStore implements KvStore {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #table = new VersionTable();
  /** The keys that expire, by `expiryName`. */
  readonly #expiries = new SortedArrayMap<string, string>();
  /** The open snapshots, oldest first. */
  readonly #snapshots = new Set<{ readonly commit: number }>();
  /** By key: the calls of `waitForChange` to end when it changes. */
  readonly #watchers = new Map<string, Set<AbortController>>();
  #commit = 0;

  /** Creates an empty store. */
  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** See {@link KvStore.read}. */
  async read(scans: readonly KvScan[], options?: KvCallOptions): Promise<readonly (readonly KvStoredEntry[])[]> {
    this.#begin(options);
    return scans.map((scan) => this.#scan(scan, this.#commit));
  }

  /** See {@link KvStore.commit}. */
  async commit(write: KvWrite, options?: KvCallOptions): Promise<KvCommitResult> {
    this.#begin(options);
    return this.#write(write);
  }

  /** See {@link KvStore.snapshot}. */
  snapshot(): KvStoreSnapshot {
    this.#begin(undefined);
    const pin = { commit: this.#commit };
    this.#snapshots.add(pin);
    const begin = (options: KvCallOptions | undefined): void => {
      if (!this.#snapshots.has(pin)) throw new KvError('snapshot-expired', 'the snapshot has been closed');
      this.#begin(options);
    };
    return {
      read: async (scans, options) => {
        begin(options);
        return scans.map((scan) => this.#scan(scan, pin.commit));
      },
      count: async (span, options) => {
        begin(options);
        let count = 0;
        for (const _ of this.#table.scan(binarySpan(span), pin.commit, false)) count += 1;
        return count;
      },
      commit: async (reads, write, options) => {
        begin(options);
        const conflicts = reads.some((span) => this.#table.hasChangedSince(binarySpan(span), pin.commit));
        return conflicts ? { kind: 'conflict' } : this.#write(write);
      },
      close: () => {
        this.#snapshots.delete(pin);
        this.#prune();
      },
    };
  }

  /** See {@link KvStore.waitForChange}. */
  async waitForChange(known: readonly KvCheck[], options?: KvCallOptions): Promise<void> {
    this.#begin(options);
    const keys = known.map(({ key }) => binaryFromBytes(key));
    const entries = keys.map((key) => this.#table.get(key, this.#commit));
    if (known.some(({ versionstamp }, at) => versionstamp !== entries[at]?.versionstamp)) return;
    const now = this.#env.clock.wall();
    const waitMs = Math.min(EXPIRY_WAIT_MAX_MS, ...entries.map((entry) => (entry?.expireAtMs ?? Infinity) - now));
    const wake = new AbortController();
    const listener = { handleEvent: () => wake.abort() };
    onAbort(options?.signal, listener);
    for (const key of keys) this.#watchers.getOrInsertComputed(key, () => new Set()).add(wake);
    await sleepUnlessAborted(this.#env, waitMs, wake.signal);
    offAbort(options?.signal, listener);
    for (const key of keys) {
      const watchers = this.#watchers.get(key);
      if (watchers?.delete(wake) && watchers.size === 0) this.#watchers.delete(key);
    }
    this.#begin(options);
  }

  /** Deletes expired keys before every operation, which therefore never sees one. */
  #begin(options: KvCallOptions | undefined): void {
    if (options?.signal?.aborted) throw abortError(options.signal);
    if (this.#expiries.size === 0) return;
    const expired = new Map<string, undefined>();
    const firstNotDue = expiryName(Math.floor(this.#env.clock.wall()) + 1, '');
    this.#expiries.scan('', firstNotDue, (key) => Boolean(expired.set(key, undefined)));
    if (expired.size > 0) this.#apply(expired);
  }

  #scan(scan: KvScan, commit: number): Page {
    const page: KvStoredEntry[] = [];
    for (const entry of this.#table.scan(binarySpan(scan), commit, scan.reverse))
      if (page.push(entry) === scan.limit) break;
    return page;
  }

  #write(write: KvWrite): KvCommitResult {
    const versionstamp = versionstampOf(this.#commit + 1);
    const effect = evaluateWrite(write, versionstamp, (key) => this.#table.get(key, this.#commit));
    if (effect.kind === 'check-failed') return effect;
    this.#apply(effect.changes);
    return { kind: 'committed', versionstamp };
  }

  #apply(changes: ReadonlyMap<string, KvStoredEntry | undefined>): void {
    this.#commit += 1;
    for (const [key, entry] of changes) {
      const previousExpiry = this.#table.get(key, this.#commit)?.expireAtMs;
      if (previousExpiry !== undefined) this.#expiries.delete(expiryName(previousExpiry, key));
      if (entry?.expireAtMs !== undefined) this.#expiries.set(expiryName(entry.expireAtMs, key), key);
      this.#table.put(key, this.#commit, entry);
      for (const watcher of this.#watchers.get(key) ?? []) watcher.abort();
    }
    this.#prune();
  }

  #prune(): void {
    const [oldest] = this.#snapshots;
    this.#table.prune(oldest?.commit ?? this.#commit);
  }
}
