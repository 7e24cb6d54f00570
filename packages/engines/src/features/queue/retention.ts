/**
 * Decides how long a worker keeps finished jobs. Every worker deletes the old jobs of the whole queue, so one that has
 * the default period would cut short a longer one that another has set. Such a period is therefore stored in a record.
 */
import type { QueueRetention } from '../../ports/queue-store.ts';
import type { RecordStore, StoredRecord } from '../../ports/record-store.ts';
import type { Context } from '../../runtime/context.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { FOREVER_MS, type WorkSettings } from './options.ts';

/** The record is read at most this often, and only before maintenance. */
const RECHECK_MS = 10_000;
const TIMEOUT_MS = 1000;

const keyOf = (queue: string): string => `queue-retention/${fingerprintOf([queue])}`;

/** Stores the period of a queue, or with undefined deletes it. */
export async function storeKeepMs(records: RecordStore, queue: string, keepMs: number | undefined): Promise<void> {
  const stored = await records.get(keyOf(queue));
  if (keepMsIn(stored) === keepMs) return;
  const value = keepMs === undefined ? undefined : new TextEncoder().encode(JSON.stringify({ queue, keepMs }));
  await records.put(keyOf(queue), value, stored?.revision ?? 0n);
}

const keepMsIn = (record: StoredRecord | undefined): number | undefined =>
  record && JSON.parse(new TextDecoder().decode(record.value)).keepMs;

export class Retention {
  readonly #context: Context<unknown>;
  readonly #queue: string;
  readonly #settings: WorkSettings;
  #checkedAt: number = Number.NEGATIVE_INFINITY;
  #hasFailed = false;
  /** Undefined until the record has been read. */
  #keepMs: number | undefined;

  constructor(context: Context<unknown>, queue: string, settings: WorkSettings) {
    this.#context = context;
    this.#queue = queue;
    this.#settings = settings;
    this.#keepMs = settings.keepMs;
  }

  /** When to call `refresh` again even if no job is old, because it has failed. */
  get retryAt(): number {
    return this.#hasFailed ? this.#checkedAt + RECHECK_MS : Number.POSITIVE_INFINITY;
  }

  get current(): QueueRetention {
    const { defaults, keepDeadMs, keepMax, keepDeadMax } = this.#settings;
    const keepMs = this.#keepMs ?? FOREVER_MS;
    const idsMs = this.#settings.keepMs === undefined ? defaults.keepIdsMs : undefined;
    const keepIdsMs = idsMs && Math.max(keepMs, idsMs);
    return { keepMs, keepIdsMs, keepDeadMs, keepMax, keepDeadMax };
  }

  /** Never rejects, because jobs must still be promoted and recovered while the record cannot be reached. */
  async refresh(): Promise<void> {
    const { env, backend } = this.#context;
    const { keepMs, defaults } = this.#settings;
    if (env.clock.monotonic() - this.#checkedAt < RECHECK_MS) return;
    const records = withTimeouts(env, backend.records, TIMEOUT_MS);
    try {
      if (keepMs !== undefined) await storeKeepMs(records, this.#queue, keepMs > defaults.keepMs ? keepMs : undefined);
      else this.#keepMs = keepMsIn(await records.get(keyOf(this.#queue))) ?? defaults.keepMs;
      this.#hasFailed = false;
    } catch {
      this.#hasFailed = true;
    }
    this.#checkedAt = env.clock.monotonic();
  }
}
