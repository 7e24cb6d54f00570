import type { Clock } from '@quorate/env';
import type { Fence, KeyPage, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { type PutResult, putResult } from '../../ports/put-result.ts';
import type { MemoryLeases } from './memory-leases.ts';
import { type RecordChange, RecordChanges } from './record-changes.ts';

/** Expired records are swept when at least this many have an expiry. */
const SWEEP_MIN = 16;
/** They are also swept after this time, because a burst may be followed by few writes. */
const SWEEP_MS = 60_000;

export class MemoryRecords implements RecordStore {
  readonly #changes = new RecordChanges();
  readonly #clock: Clock;
  readonly #leases: MemoryLeases;
  readonly #records = new Map<string, StoredRecord>();
  /** When each record expires. */
  readonly #ends = new Map<string, number>();
  #sweepAt = SWEEP_MIN;
  #sweptMs = 0;
  #revision = 0n;

  constructor(clock: Clock, leases: MemoryLeases) {
    this.#clock = clock;
    this.#leases = leases;
  }

  async expire(key: string, afterMs: number): Promise<void> {
    this.#setEnd(key, afterMs);
  }

  #setEnd(key: string, afterMs: number): void {
    const now = this.#clock.monotonic();
    this.#ends.set(key, now + afterMs);
    if (this.#ends.size < this.#sweepAt && now - this.#sweptMs < SWEEP_MS) return;
    this.#sweptMs = now;
    for (const [each, end] of this.#ends) if (end <= now) this.#delete(each);
    this.#sweepAt = Math.max(SWEEP_MIN, 2 * this.#ends.size);
  }

  async removeIfOver(key: string): Promise<boolean> {
    const isOver =
      (this.#ends.get(key) ?? Number.POSITIVE_INFINITY) <= this.#clock.monotonic() && this.#records.has(key);
    if (isOver) this.#delete(key);
    return isOver;
  }

  watch(prefix: string, signal: AbortSignal): AsyncIterable<RecordChange> {
    const present = this.#under(prefix).sort((a, b) => (a.revision < b.revision ? -1 : 1));
    return this.#changes.follow(prefix, present, signal);
  }

  #delete(key: string): void {
    this.#ends.delete(key);
    if (this.#records.delete(key)) this.#changes.add({ key, revision: undefined });
  }

  async get(key: string): Promise<StoredRecord | undefined> {
    const stored = this.#records.get(key);
    return stored && { ...stored, value: stored.value.slice() };
  }

  getEach(keys: readonly string[]): Promise<(StoredRecord | undefined)[]> {
    return Promise.all(keys.map((key) => this.get(key)));
  }

  async put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
    expiry?: 'kept' | number,
  ): Promise<PutResult> {
    this.#leases.check(under);
    const present = this.#records.get(key)?.revision ?? 0n;
    if (present !== ifRevision) return putResult(false, present, expiry);
    if (value === undefined) {
      this.#delete(key);
      return putResult(true, 0n, expiry);
    }
    // An expiry may have been set after the previous record was deleted.
    if (present === 0n) this.#ends.delete(key);
    this.#revision += 1n;
    // Copy the bytes. `slice` of a Buffer would share them.
    this.#records.set(key, { value: new Uint8Array(value), revision: this.#revision });
    this.#changes.add({ key, revision: this.#revision });
    if (typeof expiry === 'number') this.#setEnd(key, expiry);
    return putResult(true, this.#revision, expiry);
  }

  async list(prefix: string, page?: KeyPage): Promise<readonly { key: string; revision: bigint }[]> {
    const all = this.#under(prefix).sort((a, b) => compareBytes(a.key, b.key));
    return page === undefined ? all : all.filter(({ key }) => compareBytes(key, page.from) >= 0).slice(0, page.limit);
  }

  #under(prefix: string): { key: string; revision: bigint }[] {
    const found = [];
    for (const [key, { revision }] of this.#records) if (key.startsWith(prefix)) found.push({ key, revision });
    return found;
  }
}

/** Compares by UTF-8 bytes. UTF-16 order differs for characters outside the Basic Multilingual Plane. */
function compareBytes(a: string, b: string): number {
  const [left, right] = [encoder.encode(a), encoder.encode(b)];
  const at = left.findIndex((byte, index) => byte !== right[index]);
  return at < 0 ? left.length - right.length : left[at]! - (right[at] ?? -1);
}

const encoder = new TextEncoder();
