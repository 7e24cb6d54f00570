/**
 * If a record is missing, a stale local copy may stand in for a value that the backend has lost, but not for one that
 * was invalidated. On a backend that can lose records, a tombstone tells the two apart.
 */
import type { RecordStore } from '../../../ports/backend.ts';
import type { Context } from '../../../runtime/context.ts';
import { withTimeouts } from '../../../runtime/intercept.ts';
import { auxiliaryName } from '../key.ts';
import { BACKEND_TIMEOUT_MS, type CacheSettings } from '../settings.ts';

export class Tombstones {
  readonly #records: RecordStore;
  readonly #usefulMs: number;
  readonly #areNeeded: boolean;

  constructor({ env, backend }: Context<unknown>, { staleMs, staleIfErrorMs, usefulMs }: CacheSettings) {
    this.#records = withTimeouts(env, backend.records, BACKEND_TIMEOUT_MS);
    this.#usefulMs = usefulMs;
    this.#areNeeded = staleMs + staleIfErrorMs > 0 && backend.records.isVolatile === true;
  }

  async add(record: string): Promise<void> {
    if (!this.#areNeeded) return;
    const name = auxiliaryName(record);
    const { stored, ttlApplied } = await this.#records.put(name, Uint8Array.of(1), 0n, undefined, this.#usefulMs);
    if (!stored || !ttlApplied) await this.#records.expire?.(name, this.#usefulMs);
  }

  /** Call this only for a record that has no value. */
  async wasInvalidated(record: string): Promise<boolean> {
    return !this.#areNeeded || this.#records.get(auxiliaryName(record)).then(Boolean, () => false);
  }
}
