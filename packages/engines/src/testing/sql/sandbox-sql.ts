/** The `sql` option of a sandbox. Quorate's own data stays in memory, where skipping time costs nothing. */
import type { MemoryBackend } from '../../backends/memory/memory-engine.ts';
import { isPgliteDatabase, type PgliteClient, withPglite } from '../../backends/postgres/driver/pglite.ts';
import { faultOf } from '../../backends/postgres/errors.ts';
import { has } from '../../backends/sql/pool.ts';
import type { Transactions } from '../../ports/transactions.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { nameOfSubject } from '../../runtime/intercept.ts';
import type { Timeline } from '../timeline.ts';
import { CommitLog, type SandboxDatabase } from './commit-log.ts';
import { JoinedStores, lockName, type Note } from './joined-stores.ts';

/** A transaction is real I/O, so the clock waits this long for it even with a smaller `ioMaxMs`. */
const HOLD_MIN_MS = 2000;

/** The requests that wait for an open transaction that has locked their subject, by port. */
const LOCKING: Readonly<Record<string, readonly string[]>> = {
  leases: ['acquire'],
  records: ['put'],
  logs: ['append', 'remove'],
  queues: ['exchange', 'maintain', 'cancel', 'append'],
  streams: ['swap'],
};

type Database = SandboxDatabase<PgliteClient>;

export function checkDatabase(db: unknown): Database {
  if (isPgliteDatabase(Object(db)) && has(Object(db), 'onNotification')) return db as Database;
  throw invalid(`sql must be a PGlite database, not ${shown(db)}`);
}

export class SandboxSql {
  readonly stores: JoinedStores;
  readonly #log: CommitLog<Note>;
  readonly #timeline: Timeline;
  readonly #holdMs: number;

  constructor(db: Database, env: EngineEnv, backend: MemoryBackend, timeline: Timeline, ioMaxMs: number) {
    this.#log = new CommitLog(env, db, () => timeline.hold(this.#holdMs));
    this.stores = new JoinedStores(backend, this.#log);
    this.#timeline = timeline;
    this.#holdMs = Math.max(ioMaxMs, HOLD_MIN_MS);
    const starting = timeline.hold(Number.POSITIVE_INFINITY);
    // If the database cannot start, each transaction reports that.
    void Promise.allSettled([this.#log.ready]).then(() => starting[Symbol.dispose]());
  }

  close(): void {
    this.#log.close();
  }

  /** Sends a request once it can see all committed writes, and no open transaction conflicts with it. */
  async send(port: string, method: string, subject: unknown, send: () => Promise<unknown>): Promise<unknown> {
    const name = LOCKING[port]?.includes(method) ? lockName(port, nameOfSubject(subject)!) : undefined;
    for (let blocker = this.#log.blocker(name); blocker !== undefined; blocker = this.#log.blocker(name)) await blocker;
    return send();
  }

  /** Returns the transactions of one instance. A crash rolls them back, and their callers never learn of it. */
  transactions(crashed: AbortSignal): Transactions<PgliteClient> {
    const { db } = this.#log;
    const run: Transactions<PgliteClient>['run'] = async (work) => {
      using _ = this.#timeline.hold(this.#holdMs);
      return await withPglite(db, async (tx, usage) => {
        crashed.throwIfAborted();
        return orAborted(work(tx, usage), crashed);
      });
    };
    return {
      client: db,
      faultOf,
      run: (work) => run(work).finally(() => (crashed.aborted ? new Promise(() => {}) : undefined)),
      // PGlite runs one transaction at a time.
      claim: async () => true,
    };
  }
}
