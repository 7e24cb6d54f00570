import { binaryFromBytes } from '@quorate/patterns/base';
import { checkLimit } from '../errors.ts';
import { checkCommitLimits } from '../mutations.ts';
import { SnapshotSource } from '../reads/snapshot-source.ts';
import {
  contains,
  mergeSpans,
  type Page,
  type ReadSource,
  type Scan,
  type Span,
  spanAfter,
  storeSpan,
  successor,
} from '../reads/spans.ts';
import {
  KV_LIMITS,
  type KvCallOptions,
  type KvCommitResult,
  type KvMutation,
  type KvStoredEntry,
  type KvStoreSnapshot,
} from '../store.ts';
import { applyMutation } from '../stores/evaluate-write.ts';

/** The versionstamp of an entry that the transaction itself has written. */
const UNCOMMITTED = 'f'.repeat(20);

/** The mutations of one key since its last `set` or `delete`. The array is replaced, never changed. */
type KeyWrites = readonly KvMutation[];

const dependsOnStoredValue = (writes: KeyWrites | undefined): boolean =>
  writes === undefined || 'operand' in writes[0]!;

const applyAll = (writes: KeyWrites, stored: KvStoredEntry | undefined): KvStoredEntry | undefined =>
  writes.reduce<KvStoredEntry | undefined>((entry, mutation) => applyMutation(mutation, entry, UNCOMMITTED), stored);

/**
 * One run of a transaction's function. It buffers the writes, overlays them on the snapshot, and records what was read.
 * A read sees the writes that were made before it was called.
 */
export class Attempt implements ReadSource {
  readonly #snapshot: SnapshotSource;
  readonly #writes = new Map<string, KeyWrites>();
  /** These writes cannot be read, because their keys are not known before the commit. */
  readonly #versionstamped: KvMutation[] = [];
  readonly #readKeys = new Set<string>();
  readonly #readRanges: Span[] = [];
  /** The errors that the store has raised, to tell them from those of the application. */
  readonly storeErrors: unknown[] = [];

  constructor(snapshot: KvStoreSnapshot) {
    this.#snapshot = new SnapshotSource(snapshot);
  }

  get hasWrites(): boolean {
    return this.#writes.size + this.#versionstamped.length > 0;
  }

  writtenKeys(): string[] {
    return [...this.#writes.keys()];
  }

  /** The keys that were both read and written. Two transactions that share one cannot both commit. */
  updatedKeys(): string[] {
    return this.writtenKeys().filter((key) => this.#readKeys.has(key));
  }

  readSpans(): Span[] {
    const spans = [...this.#readRanges];
    for (const key of this.#readKeys) spans.push({ start: key, end: successor(key) });
    return mergeSpans(spans);
  }

  write(mutation: KvMutation): void {
    this.#snapshot.open();
    if (mutation.kind === 'set-versionstamped') this.#versionstamped.push(mutation);
    else {
      const key = binaryFromBytes(mutation.key);
      this.#writes.set(key, 'operand' in mutation ? [...(this.#writes.get(key) ?? []), mutation] : [mutation]);
    }
    // The limit is checked again at the commit, which therefore fails even if the function catches this error.
    const count = this.#writes.size + this.#versionstamped.length;
    checkLimit('the number of keys that the transaction writes', count, KV_LIMITS.mutations);
  }

  get(keys: readonly string[]): Promise<readonly Page[]> {
    if (!keys.some((key) => this.#writes.has(key))) return this.#getStored(keys);
    return this.#getWritten(keys);
  }

  async scan(scan: Scan): Promise<Page> {
    const { limit, reverse } = scan;
    const own = this.#writesIn(scan);
    const keysOnly = scan.keysOnly && ![...own.values()].some(dependsOnStoredValue);
    const entries: KvStoredEntry[] = [];
    // Own deletions hide stored entries, so one page may not be enough.
    let rest: Span | undefined = scan;
    while (rest !== undefined && rest.start < rest.end && entries.length < limit) {
      const span: Span = rest;
      const { start, end } = span;
      const wanted = Math.min(limit - entries.length + own.size, KV_LIMITS.readEntries);
      const page: Page = await this.#noteErrors(this.#snapshot.scan({ start, end, limit: wanted, reverse, keysOnly }));
      rest = page.length < wanted ? undefined : spanAfter(rest, binaryFromBytes(page.at(-1)!.key), reverse);
      const covered = reverse ? { start: rest?.end ?? start, end } : { start, end: rest?.start ?? end };
      // The span includes the gaps between the entries, so that an insertion there is a conflict.
      this.#readRanges.push(covered);
      entries.push(...(own.size === 0 ? page : overlay(page, own, covered, reverse)));
    }
    return entries.slice(0, limit);
  }

  async count(span: Span): Promise<number> {
    const own = this.#writesIn(span);
    this.#readRanges.push(span);
    const [stored, pages] = await Promise.all([
      this.#noteErrors(this.#snapshot.count(span)),
      this.#getStored([...own.keys()]),
    ]);
    const surviving = [...own.values()].filter((writes) => writes.at(-1)!.kind !== 'delete');
    return stored - pages.flat().length + surviving.length;
  }

  commit(options: KvCallOptions): Promise<KvCommitResult> {
    const mutations = [...this.#versionstamped];
    for (const writes of this.#writes.values()) for (const mutation of writes) mutations.push(mutation);
    const [reads, write] = [this.readSpans().map(storeSpan), { checks: [], mutations }];
    checkCommitLimits(write, reads);
    return this.#noteErrors(this.#snapshot.beginCommit().commit(reads, write, options));
  }

  close(): void {
    this.#snapshot.close();
  }

  #getStored(keys: readonly string[]): Promise<readonly Page[]> {
    if (keys.length === 0) return Promise.resolve([]);
    for (const key of keys) this.#readKeys.add(key);
    return this.#noteErrors(this.#snapshot.get(keys));
  }

  async #getWritten(keys: readonly string[]): Promise<readonly Page[]> {
    this.#snapshot.open();
    const own = keys.map((key) => this.#writes.get(key));
    const pages = await this.#getStored(keys.filter((_, at) => dependsOnStoredValue(own[at])));
    let next = 0;
    return own.map((writes) => {
      const entry = applyAll(writes ?? [], dependsOnStoredValue(writes) ? pages[next++]![0] : undefined);
      return entry === undefined ? [] : [entry];
    });
  }

  #writesIn(span: Span): ReadonlyMap<string, KeyWrites> {
    return new Map([...this.#writes].filter(([key]) => contains(span, key)));
  }

  #noteErrors<T>(call: Promise<T>): Promise<T> {
    // This handler is registered before the caller's, so it runs first.
    call.catch((error: unknown) => this.storeErrors.push(error));
    return call;
  }
}

/** Applies the writes within `covered` to the stored entries of that span. */
function overlay(page: Page, own: ReadonlyMap<string, KeyWrites>, covered: Span, reverse: boolean): Page {
  const entries = new Map<string, KvStoredEntry | undefined>(page.map((entry) => [binaryFromBytes(entry.key), entry]));
  for (const [key, writes] of own) if (contains(covered, key)) entries.set(key, applyAll(writes, entries.get(key)));
  const keys = [...entries.keys()].sort();
  return (reverse ? keys.reverse() : keys).flatMap((key) => entries.get(key) ?? []);
}
