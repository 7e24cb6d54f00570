/**
 * Carries invalidations to the other instances. Each cache name has one record with its most recently invalidated keys.
 * A process reads it at most once a second, and only while it uses the cache, so it needs no timer or subscription.
 */
import type { RecordStore, StoredRecord } from '../../../ports/backend.ts';
import { Coalescer } from '../../../runtime/async/coalescer.ts';
import { backoff, retry } from '../../../runtime/async/retry.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../../runtime/intercept.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { auxiliaryName } from '../key.ts';
import { BACKEND_TIMEOUT_MS } from '../settings.ts';

/** If the last read is older than this, a `get` starts another in the background. */
const REFRESH_MS = 1000;
/** If it is older than this, `get` waits for the new one. This bounds how long an invalidated value is served. */
const MAX_LAG_MS = 2000;
/** A slower backend does not hold up callers that have a local copy. */
const WAIT_MAX_MS = 500;
/** An instance that has missed more than the record holds discards all its local copies, and reads them again. */
const KEYS_MAX = 256;
const KEYS_MAX_CHARS = 6000;
const EXPIRY_MIN_MS = 86_400_000;
/** The first conflicts are retried without a delay, which would never end in an application's test with fake timers. */
const IMMEDIATE_ATTEMPTS = 3;
/** About ten seconds. */
const ATTEMPTS_MAX = 100;

/** The stored format. */
interface Log {
  /** Changes if the record is created again, which restarts `count`. */
  readonly id: string;
  /** The number of invalidations so far. `keys` holds the last of them, oldest first. */
  readonly count: number;
  readonly keys: readonly string[];
}

export interface Invalidations {
  forget(key: string): void;
  forgetAll(): void;
}

export class InvalidationLog {
  readonly #context: Context<unknown>;
  readonly #name: string;
  readonly #local: Invalidations;
  readonly #records: RecordStore;
  /** The last version of the log that has been applied to the local copies. */
  #applied: { readonly id: string; readonly count: number; readonly revision: bigint } | undefined;
  /** When the last read was sent, and the last successful one. */
  #requestedAt = Number.NEGATIVE_INFINITY;
  #currentAsOf = Number.NEGATIVE_INFINITY;
  /** Resolves when the read in flight has ended, or has taken too long to wait for. */
  #reading: Promise<void> | undefined;
  #isBackendSlow = false;
  #unpublished = new Set<string>();
  #expiryMs = EXPIRY_MIN_MS;
  readonly #appends = new Coalescer<void>();

  constructor(context: Context<unknown>, cache: string, local: Invalidations) {
    this.#context = context;
    this.#name = auxiliaryName(`invalidations/${cache}`);
    this.#local = local;
    this.#records = withTimeouts(context.env, context.backend.records, BACKEND_TIMEOUT_MS);
  }

  /** Call this before using a local copy, and await the result if there is one. Never rejects. */
  catchUp(): Promise<void> | undefined {
    const { env, shutdown } = this.#context;
    const now = env.clock.monotonic();
    if (now - this.#requestedAt >= REFRESH_MS && !shutdown.closing.aborted) this.#read(now);
    return now - this.#currentAsOf > MAX_LAG_MS && !this.#isBackendSlow ? this.#reading : undefined;
  }

  /** Appends a key. Concurrent calls share one write. The log outlives local copies that last `usefulMs`. */
  publish(key: string, usefulMs: number): Promise<void> {
    this.#unpublished.add(key);
    this.#expiryMs = Math.max(this.#expiryMs, usefulMs);
    return this.#appends.join('', () => {
      const keys = [...this.#unpublished];
      this.#unpublished = new Set();
      return this.#append(keys);
    });
  }

  #read(now: number): void {
    const { env, backend, health } = this.#context;
    const what = `request for ${this.#name}`;
    this.#requestedAt = now;
    const read = async (): Promise<void> => {
      const send = () => backend.records.get(this.#name);
      this.#apply(await health.guard('records').send({ what, timeoutMs: BACKEND_TIMEOUT_MS }, send));
      this.#currentAsOf = Math.max(this.#currentAsOf, now);
    };
    const end = (isBackendSlow: boolean) => (): void => {
      this.#isBackendSlow = isBackendSlow;
      if (this.#reading === reading) this.#reading = undefined;
    };
    const reading: Promise<void> = withTimeout(env, WAIT_MAX_MS, what, read).then(end(false), end(true));
    this.#reading = reading;
  }

  /** Forgets the keys that are new to this process, and returns the log. */
  #apply(stored: StoredRecord | undefined): Log | undefined {
    const log = stored && logIn(stored);
    if (stored === undefined || log === undefined) return undefined;
    const applied = this.#applied?.id === log.id ? this.#applied : undefined;
    // Responses can arrive out of order.
    if (applied !== undefined && stored.revision <= applied.revision) return log;
    // The count does not advance if a failover has lost some writes.
    const missed = applied === undefined || log.count <= applied.count ? log.count : log.count - applied.count;
    if (missed > log.keys.length) this.#local.forgetAll();
    else for (const key of log.keys.slice(log.keys.length - missed)) this.#local.forget(key);
    this.#applied = { id: log.id, count: log.count, revision: stored.revision };
    return log;
  }

  async #append(keys: readonly string[]): Promise<void> {
    const { env, limiters } = this.#context;
    const what = `publishing invalidations in ${this.#name}`;
    const conflict = new EngineError('unavailable', `${what}: other instances keep writing it first`);
    const attempt = async (): Promise<void> => {
      for (let i = 0; i < IMMEDIATE_ATTEMPTS; i++) if (await this.#tryAppend(keys)) return;
      throw conflict;
    };
    await retry(env, () => limiters.calls('cache').run(attempt, { what, shedAfterMs: BACKEND_TIMEOUT_MS }), {
      delayMs: backoff(env, { baseMs: 10, capMs: 200 }),
      retryIf: (error, failures) => error === conflict && failures < ATTEMPTS_MAX,
    });
  }

  async #tryAppend(keys: readonly string[]): Promise<boolean> {
    const [records, name, expiryMs] = [this.#records, this.#name, this.#expiryMs];
    const stored = await records.get(name);
    const before = this.#apply(stored) ?? { id: randomId(this.#context.env), count: 0, keys: [] };
    const log: Log = { id: before.id, count: before.count + keys.length, keys: latestOf([...before.keys, ...keys]) };
    const ifRevision = stored?.revision ?? 0n;
    const result = await records.put(
      name,
      new TextEncoder().encode(JSON.stringify(log)),
      ifRevision,
      undefined,
      expiryMs,
    );
    if (!result.stored) return false;
    // This process has already forgotten its own keys.
    if (this.#applied?.id !== log.id || this.#applied.revision < result.revision)
      this.#applied = { id: log.id, count: log.count, revision: result.revision };
    // Without an expiry, this leaves only one small record per cache.
    if (!result.ttlApplied) await records.expire?.(name, expiryMs).catch(() => {});
    return true;
  }
}

function latestOf(keys: readonly string[]): string[] {
  const latest = keys.slice(-KEYS_MAX);
  let chars = latest.reduce((sum, key) => sum + key.length, 0);
  while (chars > KEYS_MAX_CHARS) chars -= latest.shift()!.length;
  return latest;
}

/** A record that is not a valid log counts as missing, and the next invalidation replaces it. */
function logIn({ value }: StoredRecord): Log | undefined {
  try {
    const log = JSON.parse(new TextDecoder().decode(value)) as Log;
    const hasKeys = Array.isArray(log.keys) && log.keys.every((key) => typeof key === 'string');
    return hasKeys && typeof log.id === 'string' && Number.isSafeInteger(log.count) ? log : undefined;
  } catch {
    return undefined;
  }
}
