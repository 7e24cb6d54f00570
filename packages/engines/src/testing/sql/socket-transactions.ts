/**
 * Follows the transactions that reach PGlite through its socket server, which is how Prisma and Sequelize connect to
 * it. They do not hold back the database's other queries, and their notifications go to the socket. So each write also
 * adds its id to a setting of the session, which a rollback restores, and that setting is read when the transaction has
 * ended.
 */
import { sleep } from '@quorate/env/async';
import type { PgliteClient } from '../../backends/postgres/driver/pglite.ts';
import { realTime } from '../real-time.ts';

const POLL_MS = 1;

/** The ids of the writes in the open transaction, and of those that no rollback has undone. */
export interface WriteLists {
  readonly open: string;
  readonly kept: string;
}

interface Options {
  readonly db: PgliteClient & { isInTransaction(): boolean };
  /** Selects the `WriteLists`. */
  readonly statement: string;
  /** Stops the sandbox's clock. */
  hold(): Disposable;
  onCommit(id: string): void;
}

export class SocketTransactions {
  readonly #options: Options;
  /** For each write whose transaction may be open, what to call at its end. */
  readonly #pending = new Map<string, () => void>();
  #reading: Promise<void> | undefined;
  #isPolling = false;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Resolves when the transaction of a write has ended. */
  follow(id: string): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#pending.set(id, resolve);
    // It fails only if the database has been closed.
    if (!this.#isPolling) this.#poll().catch(() => this.close());
    return promise;
  }

  /** Learns the outcomes of the transactions that have ended. Returns undefined if there are none. */
  catchUp(): Promise<void> | undefined {
    const { db, statement } = this.#options;
    if (this.#pending.size === 0 || db.isInTransaction()) return undefined;
    this.#reading ??= db
      .query(statement)
      .then(({ rows }) => this.update(rows[0] as WriteLists))
      .finally(() => {
        this.#reading = undefined;
      });
    return this.#reading;
  }

  /** Takes the lists as any transaction sees them. */
  update(lists: WriteLists): void {
    if (this.#pending.size === 0) return;
    const [open, kept] = [new Set(lists.open.split(' ')), new Set(lists.kept.split(' '))];
    for (const [id, onEnd] of this.#pending) {
      if (open.has(id)) continue;
      this.#pending.delete(id);
      if (kept.has(id)) this.#options.onCommit(id);
      onEnd();
    }
  }

  close(): void {
    this.update({ open: '', kept: '' });
  }

  async #poll(): Promise<void> {
    using _ = this.#options.hold();
    this.#isPolling = true;
    try {
      while (this.#pending.size > 0) await sleep(realTime, POLL_MS).then(() => this.catchUp());
    } finally {
      this.#isPolling = false;
    }
  }
}
