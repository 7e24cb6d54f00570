/**
 * Jobs and runs that were added in a transaction count only if it commits. The application commits without telling
 * Quorate, so the process looks one job of each call up before it reports. See docs/decisions/0072-statistics.md.
 */
import type { Instant } from '@quorate/patterns/base';
import { readRecords } from '../../runtime/async/read-records.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS, withTimeouts } from '../../runtime/intercept.ts';
import { briefKeyOf, HOURS, minuteOf, queueOfSubject, type Subject } from './storage.ts';

/** A job that is still missing after this time has been rolled back. */
const TRANSACTION_MAX_MS = 300_000;
/** A queue that keeps its finished jobs for this long still has them when they are looked up. */
export const LOOKUP_MAX_MS: number = 2 * TRANSACTION_MAX_MS;
const IDS_PER_READ = 1000;

/** The jobs of one call. */
export interface Addition {
  readonly count: number;
  readonly at: Instant;
}

export class Uncommitted {
  readonly #context: Context<unknown>;
  readonly #mayRead: () => boolean;
  /** By the stored id of one of their jobs, so that a transaction that is repeated with the same ids counts once. */
  readonly #additions = new Map<Subject, Map<string, Addition>>();
  readonly #brief = new Set<Subject>();

  /** @param mayRead Returns false once `close()` has no more time for lookups. */
  constructor(context: Context<unknown>, mayRead: () => boolean) {
    this.#context = context;
    this.#mayRead = mayRead;
  }

  get isEmpty(): boolean {
    return this.#additions.size === 0;
  }

  add(subject: Subject, ids: readonly string[]): void {
    const addition = { count: ids.length, at: this.#context.env.clock.monotonic() };
    this.#additions.getOrInsertComputed(subject, () => new Map()).set(ids.at(-1)!, addition);
  }

  /** For ids that were added without a transaction, which shows that an earlier one has rolled back. */
  forget(subject: Subject, ids: readonly string[]): void {
    const additions = this.#additions.get(subject);
    if (additions !== undefined) for (const id of ids) additions.delete(id);
  }

  /** Tells producers, for an hour or two, that a missing job of a queue may have finished. Never rejects. */
  async markBrief(subject: Subject): Promise<void> {
    const { env, backend, serverClock } = this.#context;
    this.#brief.add(subject);
    const key = briefKeyOf(minuteOf(serverClock.now()), subject);
    await withTimeouts(env, backend.records)
      .put(key, new TextEncoder().encode('{}'), 0n)
      .catch(() => {});
  }

  /** Calls `count` once for each addition that has been committed. Never rejects. */
  async confirm(count: (subject: Subject, addition: Addition) => void): Promise<void> {
    for (const [subject, additions] of [...this.#additions]) {
      const expiredAt = this.#context.env.clock.monotonic() - TRANSACTION_MAX_MS;
      const entries = [...additions];
      // Most transactions commit, so that is assumed during an outage.
      const missing = await this.#missing(subject, [...additions.keys()]).catch(() => new Set());
      for (const [id, addition] of entries) {
        if (additions.get(id) !== addition || (missing.has(id) && addition.at > expiredAt)) continue;
        additions.delete(id);
        if (!missing.has(id)) count(subject, addition);
      }
      if (this.#additions.get(subject)?.size === 0) this.#additions.delete(subject);
    }
  }

  /** Returns the jobs that do not exist, or none if they may have been deleted or there is no time to look. */
  async #missing(subject: Subject, ids: readonly string[]): Promise<ReadonlySet<string>> {
    const { env, backend, serverClock, shutdown } = this.#context;
    const missing = new Set(ids);
    for (let from = 0; from < ids.length; from += IDS_PER_READ) {
      shutdown.closed.throwIfAborted();
      if (!this.#mayRead()) return new Set();
      const get = () => backend.queues!.get(queueOfSubject(subject), ids.slice(from, from + IDS_PER_READ), 0);
      for (const { id } of await withTimeout(env, REQUEST_TIMEOUT_MS, 'reading jobs', get)) missing.delete(id);
    }
    if (missing.size === 0 || this.#brief.has(subject)) return new Set();
    const minute = minuteOf(serverClock.now());
    const keys = [minute, minute - HOURS.point].map((each) => briefKeyOf(each, subject));
    return (await readRecords(withTimeouts(env, backend.records), keys)).size === 0 ? missing : new Set();
  }
}
