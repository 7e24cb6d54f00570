/**
 * The versions of one range's keys (multi-version concurrency control).
 *
 * Without an engine, all chains are in memory. With one, memory holds only the chains that have changed since the last
 * flush, and an empty chain hides a key that the engine still has.
 */
import { ByteWriter } from '@quorate/patterns/base';
import { DELETED, type KeyVersion, type Version } from '../protocol/commands.ts';
import { ALL_KEYS, KEY_END, keyAfter, type Span } from '../protocol/spans.ts';
import { compareStamps, type Mutation } from '../protocol/transactions.ts';
import type { Chain, EngineChange, EngineSpace } from './engine.ts';
import { SortedKeys } from './sorted-keys.ts';

export interface Usage {
  /** The size of all versions. */
  sizeBytes: number;
  /** The size of the current versions of existing keys. */
  liveBytes: number;
  keys: number;
  expiringKeys: number;
}

/** The approximate memory that a version takes besides its key and value. */
const VERSION_OVERHEAD_BYTES = 64;
/** How much `page` visits before it returns. */
const PAGE_KEYS = 2000;
const PAGE_BYTES = 512 * 1024;
export const NO_BYTES: Uint8Array = new Uint8Array(0);
const NO_VERSIONS: Chain = [];

export function sizeOf(key: string, version: Version): number {
  return key.length + version.data.length + VERSION_OVERHEAD_BYTES;
}

/** The size of the versions that the mutations would add. */
export function sizeOfWrites(mutations: readonly Mutation[]): number {
  return mutations.reduce((bytes, { start, data }) => bytes + start.length + data.length + VERSION_OVERHEAD_BYTES, 0);
}

/** The version that a snapshot sees, or undefined if the key does not exist in it. */
export function visibleAt(chain: Chain, timestamp: number): Version | undefined {
  for (let i = chain.length - 1; i >= 0; i--) {
    const version = chain[i]!;
    if (version.timestamp <= timestamp) return version.encoding === DELETED ? undefined : version;
  }
  return undefined;
}

/** The number of leading versions that no snapshot at or after `horizon` can see. */
export function garbageIn(chain: Chain, horizon: number): number {
  let old = 0;
  while (old < chain.length && chain[old]!.timestamp <= horizon) old += 1;
  return old === 0 || chain[old - 1]!.encoding === DELETED ? old : old - 1;
}

/** A scan of the state at one moment, while it goes on changing. */
interface FrozenScan {
  /** The keys before this one have been returned. */
  cursor: string;
  /** The chains, as they were, of the keys that changed before the cursor reached them. */
  readonly saved: Map<string, Chain>;
}

export class VersionStore {
  readonly usage: Usage;
  readonly space: EngineSpace | undefined;
  readonly #chains = new Map<string, Version[]>();
  readonly #keys = new SortedKeys();
  readonly #frozen = new Set<FrozenScan>();
  /** The keys in the running flush that have not changed since it began. */
  #flushing: Set<string> | undefined;
  /** Where `removePage` stopped. The engine keeps removed keys until the next flush, and would read them all again. */
  #removal: { readonly span: Span; readonly next: string } | undefined;

  constructor(space?: EngineSpace, usage: Usage = { sizeBytes: 0, liveBytes: 0, keys: 0, expiringKeys: 0 }) {
    this.space = space;
    this.usage = { ...usage };
  }

  /** The result is valid until the key changes. */
  chain(key: string): Chain {
    return this.#chains.get(key) ?? this.space?.chain(key) ?? NO_VERSIONS;
  }

  /** The current version, or undefined if the key does not exist. */
  current(key: string): Version | undefined {
    return visibleAt(this.chain(key), Number.POSITIVE_INFINITY);
  }

  /** Visits the keys that have versions, in order, until `visit` returns false. It must not change the store. */
  scan(span: Span, reverse: boolean, visit: (key: string, chain: Chain) => boolean): void {
    const visitStored = (key: string, chain: Chain): boolean => chain.length === 0 || visit(key, chain);
    if (span.end === '') return void visitStored(span.start, this.chain(span.start));
    const keys = this.#keys.between(span.start, span.end, reverse);
    let next = keys.next();
    for (const [key, chain] of this.space?.chains(span, reverse) ?? []) {
      for (; !next.done && (reverse ? next.value > key : next.value < key); next = keys.next()) {
        if (!visitStored(next.value, this.#chains.get(next.value)!)) return;
      }
      // A changed chain is visited from memory, before the engine's next key.
      if (next.value !== key && !visit(key, chain)) return;
    }
    for (; !next.done; next = keys.next()) if (!visitStored(next.value, this.#chains.get(next.value)!)) return;
  }

  /** Visits a bounded number of keys from the start of the span. Returns the key to continue at, or `span.end`. */
  page(span: Span, visit: (key: string, chain: Chain) => void): string {
    let [keys, bytes, next] = [0, 0, span.end];
    this.scan(span, false, (key, chain) => {
      visit(key, chain);
      for (const version of chain) bytes += version.data.length;
      if (++keys < PAGE_KEYS && bytes < PAGE_BYTES) return true;
      next = keyAfter(key);
      return false;
    });
    return next;
  }

  /** Adds a version, unless it is there already. It copies `data`, which may be a view of a large buffer. */
  add(key: string, { timestamp, position, encoding, data, expireAtMs }: Version, horizon = 0): void {
    const version = { timestamp, position, encoding, data: data.length === 0 ? NO_BYTES : data.slice(), expireAtMs };
    const chain = this.#edit(key);
    let at = chain.length;
    while (at > 0 && compareStamps(chain[at - 1]!, version) > 0) at -= 1;
    if (at === 0 || compareStamps(chain[at - 1]!, version) < 0) {
      if (at === chain.length) chain.push(version);
      else chain.splice(at, 0, version);
      this.usage.sizeBytes += sizeOf(key, version);
    }
    this.#endEdit(key, chain, garbageIn(chain, horizon));
  }

  /** Discards the versions of a key that no snapshot at or after `horizon` can see. */
  collect(key: string, horizon: number): void {
    const chain = this.#edit(key);
    this.#endEdit(key, chain, garbageIn(chain, horizon));
  }

  /** Discards all versions of a key. */
  remove(key: string): void {
    const chain = this.#edit(key);
    this.#endEdit(key, chain, chain.length);
  }

  /** Discards the next page of a span that is no longer written. Returns whether the span is now empty. */
  removePage(span: Span): boolean {
    const keys: string[] = [];
    const start = this.#removal?.span === span ? this.#removal.next : span.start;
    const next = this.page({ start, end: span.end }, (key) => keys.push(key));
    for (const key of keys) this.remove(key);
    this.#removal = next === span.end ? undefined : { span, next };
    return next === span.end;
  }

  /** Returns all versions as they are now, in bounded pages. The caller must finish the iterator or call `return`. */
  freeze(): IterableIterator<readonly KeyVersion[]> {
    const scan: FrozenScan = { cursor: '', saved: new Map() };
    this.#frozen.add(scan);
    const pages = this.#frozenPages(scan);
    // Enter the generator, so that `return` runs its `finally` even before the first page.
    pages.next();
    return pages;
  }

  /** Writes the changed chains, as they are now, together with `also`. Calls must not overlap. */
  async flush(also: readonly EngineChange[]): Promise<void> {
    const space = this.space!;
    const writer = new ByteWriter(64 * 1024);
    const changes = [...also];
    for (const key of this.#keys.between('', KEY_END, false)) {
      changes.push(space.chainChange(key, this.#chains.get(key)!, writer));
    }
    const flushing = new Set(this.#chains.keys());
    this.#flushing = flushing;
    await space.engine.write(changes);
    this.#flushing = undefined;
    for (const key of flushing) this.#drop(key);
  }

  *#frozenPages(scan: FrozenScan): Generator<readonly KeyVersion[], void> {
    try {
      yield [];
      while (scan.cursor !== KEY_END) {
        const versions: KeyVersion[] = [];
        scan.cursor = this.page({ ...ALL_KEYS, start: scan.cursor }, (key, chain) => {
          if (!scan.saved.has(key)) for (const version of chain) versions.push({ key, version });
        });
        yield* inPages(versions);
      }
      yield* inPages([...scan.saved].flatMap(([key, chain]) => chain.map((version) => ({ key, version }))));
    } finally {
      this.#frozen.delete(scan);
    }
  }

  /** Returns the key's chain for changing it. `#endEdit` must follow. */
  #edit(key: string): Version[] {
    let chain = this.#chains.get(key);
    if (chain === undefined) {
      chain = (this.space?.chain(key) as Version[] | undefined) ?? [];
      this.#chains.set(key, chain);
      this.#keys.add(key);
    }
    this.#flushing?.delete(key);
    if (this.#frozen.size > 0) {
      for (const { cursor, saved } of this.#frozen) if (key >= cursor && !saved.has(key)) saved.set(key, [...chain]);
    }
    this.#countCurrent(key, chain, -1);
    return chain;
  }

  #endEdit(key: string, chain: Version[], discarded: number): void {
    if (discarded > 0) for (const version of chain.splice(0, discarded)) this.usage.sizeBytes -= sizeOf(key, version);
    this.#countCurrent(key, chain, 1);
    if (chain.length === 0 && this.space === undefined) this.#drop(key);
  }

  #countCurrent(key: string, chain: Chain, sign: 1 | -1): void {
    const version = visibleAt(chain, Number.POSITIVE_INFINITY);
    if (version === undefined) return;
    this.usage.liveBytes += sign * sizeOf(key, version);
    this.usage.keys += sign;
    if (version.expireAtMs !== 0) this.usage.expiringKeys += sign;
  }

  #drop(key: string): void {
    this.#chains.delete(key);
    this.#keys.delete(key);
  }
}

/** Divides versions into pages that fit into a log entry. */
export function* inPages(versions: readonly KeyVersion[]): Generator<readonly KeyVersion[], void> {
  let [start, bytes] = [0, 0];
  for (const [i, { key, version }] of versions.entries()) {
    bytes += sizeOf(key, version);
    if (bytes < PAGE_BYTES && i < versions.length - 1) continue;
    yield versions.slice(start, i + 1);
    [start, bytes] = [i + 1, 0];
  }
}
