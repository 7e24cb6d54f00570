/**
 * Reports locks that were lost while the application was using them. Another process may then have run the same
 * critical section concurrently, and work that never checks its signal would not notice.
 */
import type { RecordStore } from '../../ports/backend.ts';
import type { Context } from '../../runtime/context.ts';
import type { EngineError } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';

/** One record lists the recent losses of all processes, so its size is bounded. */
const RECORD = 'lost-locks';
const NAMES_MAX = 50;
const WRITE_ATTEMPTS_MAX = 5;
/** A lock that is lost repeatedly causes one warning in this time. */
const WARNING_INTERVAL_MS = 60_000;

/** A lock that was lost while in use, as listed by `shared.lostLocks()`. */
export interface LostLock {
  /** The name of the lock. */
  readonly name: string;
  /** How often it was lost. Approximate, because losses are recorded on a best-effort basis. */
  readonly count: number;
  /** When the last loss was noticed. */
  readonly lastAt: Date;
}

interface Loss {
  readonly name: string;
  readonly count: number;
  readonly at: number;
}

/** Merges two lists by name, and keeps the most recent losses first. */
function merged(losses: readonly Loss[], more: readonly Loss[]): Loss[] {
  const byName = new Map(losses.map((loss) => [loss.name, loss]));
  for (const { name, count, at } of more) {
    const before = byName.get(name);
    byName.set(name, { name, count: count + (before?.count ?? 0), at: Math.max(at, before?.at ?? at) });
  }
  return [...byName.values()].sort((a, b) => b.at - a.at).slice(0, NAMES_MAX);
}

async function load(records: RecordStore): Promise<{ readonly losses: readonly Loss[]; readonly revision: bigint }> {
  const { value, revision = 0n } = (await records.get(RECORD)) ?? {};
  return { losses: value === undefined ? [] : JSON.parse(new TextDecoder().decode(value)), revision };
}

export class LostLocks {
  readonly #context: Context<unknown>;
  #unsaved: readonly Loss[] = [];
  #isSaving = false;

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  report(name: string, reason: EngineError): void {
    const { warnings, env } = this.#context;
    const advice = 'another process may have held it at the same time, so protect writes with guard() or the token';
    const key = `lost ${Math.floor(env.clock.monotonic() / WARNING_INTERVAL_MS)} ${name}`;
    warnings.once('QUORATE_LOCK', `the lock ${name} was lost while in use: ${advice} (${reason.message})`, { key });
    this.#unsaved = merged(this.#unsaved, [{ name, count: 1, at: Math.floor(env.clock.wall()) }]);
    this.save();
  }

  /** Losses often happen during an outage, so this is called again whenever a lock has been acquired. */
  save(): void {
    if (this.#unsaved.length === 0 || this.#isSaving) return;
    this.#isSaving = true;
    void this.#context.shutdown.track(this.#write());
  }

  async list(timeoutMs?: number): Promise<readonly LostLock[]> {
    const { losses } = await load(withTimeouts(this.#context.env, this.#context.backend.records, timeoutMs));
    return losses.map(({ name, count, at }) => ({ name, count, lastAt: new Date(at) }));
  }

  async #write(): Promise<void> {
    const records = withTimeouts(this.#context.env, this.#context.backend.records);
    let batch: readonly Loss[] = [];
    try {
      for (let attempt = 0; attempt < WRITE_ATTEMPTS_MAX && batch.length + this.#unsaved.length > 0; attempt++) {
        const { losses, revision } = await load(records);
        [batch, this.#unsaved] = [merged(batch, this.#unsaved), []];
        const value = new TextEncoder().encode(JSON.stringify(merged(losses, batch)));
        if ((await records.put(RECORD, value, revision)).stored) batch = [];
      }
    } catch {
      // The warning has been emitted, and the next acquisition tries again.
    } finally {
      this.#unsaved = merged(this.#unsaved, batch);
      this.#isSaving = false;
    }
  }
}
