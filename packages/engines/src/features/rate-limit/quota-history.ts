/**
 * Remembers which values of `max` a limit has had for one window. Each has its own counter, and a process that uses a
 * value confirms it in a record about once a minute.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { Quota } from '../../ports/backend.ts';
import type { Context } from '../../runtime/context.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { withoutAsyncContext } from '../../runtime/process/async-context.ts';

const REFRESH_MS = 60_000;
/** A counter can grow for this long after its value was last confirmed. It includes the difference between clocks. */
export const UNCONFIRMED_MS: number = 3 * REFRESH_MS;
/** A bucketed counter keeps a call for up to this share of the window longer. */
const BUCKET_SHARE = 0.01;
const LIMITS_MAX = 10_000;
const USES_MAX = 16;
const WRITES_MAX = 5;

/** One value of `max`, and when a process last confirmed that it uses it. */
export interface MaxUse {
  readonly max: number;
  readonly atMs: number;
}

interface Known {
  readonly readAt: number;
  others: readonly MaxUse[] | Promise<readonly MaxUse[]>;
}

interface StoredUses {
  readonly revision: bigint;
  readonly nowMs: number;
  readonly stored: readonly MaxUse[];
  /** The stored values, other than the caller's, whose counters may still hold calls. */
  readonly others: readonly MaxUse[];
}

const keyOf = (limit: string, { windowMs }: Quota): string => `limits/max/${fingerprintOf([[limit, windowMs]])}`;
const countsForMs = ({ windowMs }: Quota): number => Math.ceil((1 + BUCKET_SHARE) * windowMs + UNCONFIRMED_MS);

export class QuotaHistory {
  readonly #context: Context<unknown>;
  readonly #known = new LruMap<Known>(LIMITS_MAX);

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Returns the other values whose counters may still hold calls. Only the first calls for a limit have to wait. */
  others(limit: string, quota: Quota): readonly MaxUse[] | Promise<readonly MaxUse[]> {
    const { env, shutdown } = this.#context;
    const [id, readAt] = [`${quota.max} ${quota.windowMs} ${limit}`, env.clock.monotonic()];
    const before = this.#known.get(id);
    // Calls do not share the first read. A guarded request tells a full pool from an outage only if each call has a
    // request of its own in the pool's queue.
    if (before?.others instanceof Promise) return this.#read(limit, quota).then(({ others }) => others);
    if (before !== undefined && readAt - before.readAt < REFRESH_MS) return before.others;
    const confirmed = shutdown.track(withoutAsyncContext(() => this.#confirm(limit, quota)));
    const known: Known = { readAt, others: before?.others ?? confirmed };
    this.#known.set(id, known);
    confirmed.then(
      (others) => {
        known.others = others;
      },
      () => known.others instanceof Promise && this.#known.delete(id),
    );
    return known.others;
  }

  async #read(limit: string, quota: Quota): Promise<StoredUses> {
    const { env, backend } = this.#context;
    const record = await withTimeouts(env, backend.records).get(keyOf(limit, quota));
    const nowMs = Math.ceil(env.clock.wall());
    const stored: readonly MaxUse[] = record ? JSON.parse(new TextDecoder().decode(record.value)).uses : [];
    const others = stored.filter(({ max, atMs }) => max !== quota.max && nowMs < atMs + countsForMs(quota));
    return { revision: record?.revision ?? 0n, nowMs, stored, others };
  }

  async #confirm(limit: string, quota: Quota): Promise<readonly MaxUse[]> {
    const { env, backend } = this.#context;
    const records = withTimeouts(env, backend.records);
    const [key, keepMs] = [keyOf(limit, quota), countsForMs(quota)];
    for (let writes = 1; ; writes++) {
      const { revision, nowMs, stored, others } = await this.#read(limit, quota);
      if (stored.some(({ max, atMs }) => max === quota.max && nowMs < atMs + REFRESH_MS)) return others;
      const uses = [{ max: quota.max, atMs: nowMs }, ...others].slice(0, USES_MAX);
      const value = new TextEncoder().encode(JSON.stringify({ format: 1, uses }));
      const { stored: isStored, ttlApplied } = await records.put(key, value, revision, undefined, keepMs);
      if (isStored && !ttlApplied) await records.expire?.(key, keepMs);
      if (isStored || writes === WRITES_MAX) return others;
    }
  }
}
