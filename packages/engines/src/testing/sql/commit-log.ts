/**
 * Ties writes to the memory backend to the transactions of a PGlite database. A write waits here until its transaction
 * commits, which a `NOTIFY` reveals, whoever began the transaction. A rollback to a savepoint undoes that `NOTIFY` too.
 */
import type { PostgresClient } from '../../backends/postgres/client.ts';
import { queryWithin } from '../../backends/postgres/driver/in-transaction.ts';
import type { PgliteClient, PgliteDatabase } from '../../backends/postgres/driver/pglite.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { randomId } from '../../runtime/random-id.ts';
import { Warnings } from '../../runtime/warnings.ts';

/** A `PGlite` database. `Own` is the type of its transactions. */
export interface SandboxDatabase<Own> extends PgliteDatabase<Own> {
  /** Subscribes to all notifications, and returns a function that unsubscribes. */
  onNotification(callback: (channel: string, payload: string) => void): () => void;
}

export interface DeferredWrite<Note> {
  /** What later calls in the same transaction need to know of it. */
  readonly note?: Note;
  /** The names for which other requests must wait until the transaction has ended. */
  readonly locks?: readonly string[];
  /** Throws or returns false if the write is impossible. It is called once the names are locked. */
  check?(): boolean | Promise<boolean>;
  apply(): Promise<unknown>;
}

/** A setting that lists the writes of the open transaction. */
const WRITES = `coalesce(current_setting('quorate.sandbox_writes', true), '')`;

export class CommitLog<Note> {
  readonly db: SandboxDatabase<PgliteClient>;
  /** Resolves when the database has started. */
  readonly ready: Promise<unknown>;
  readonly #channel: string;
  readonly #warnings = new Warnings();
  readonly #writes = new Map<string, DeferredWrite<Note>>();
  readonly #locks = new Map<string, Promise<unknown>>();
  readonly #unsubscribe: () => void;
  /** Set while committed writes are being applied, which takes only promise callbacks. */
  #applying: Promise<unknown> | undefined;
  #count = 0;

  constructor(env: EngineEnv, db: SandboxDatabase<PgliteClient>) {
    this.db = db;
    this.#channel = `quorate_sandbox_${randomId(env)}`;
    this.#unsubscribe = db.onNotification((channel, id) => channel === this.#channel && this.#committed(id));
    this.ready = db.exec(`listen ${this.#channel}`);
  }

  close(): void {
    this.#unsubscribe();
  }

  /** Returns what a request for `name` must wait for, if anything. */
  blocker(name: string | undefined): Promise<unknown> | undefined {
    return this.#applying ?? (name === undefined ? undefined : this.#locks.get(name));
  }

  /** Returns the notes of the writes that `tx` has made so far. Rejects unless it is an open transaction. */
  async notes(tx: PostgresClient): Promise<Note[]> {
    const [row] = await queryWithin(tx, this.#warnings)(`select ${WRITES} as ids`);
    await this.#applying;
    return (row!['ids'] as string).split(' ').flatMap((id) => this.#writes.get(id)?.note ?? []);
  }

  /** Applies a write if `tx` commits. Returns the result of its check. */
  async defer(tx: PostgresClient, write: DeferredWrite<Note>): Promise<boolean> {
    await this.notes(tx);
    const id = String(++this.#count);
    // PGlite holds this query back until the transaction has ended.
    const ended = this.db.query('select 1').catch(() => {});
    const unlocked = ended.then(() => {
      this.#writes.delete(id);
      for (const name of write.locks ?? []) if (this.#locks.get(name) === unlocked) this.#locks.delete(name);
    });
    for (const name of write.locks ?? []) this.#locks.set(name, unlocked);
    if ((await write.check?.()) === false) return false;
    this.#writes.set(id, write);
    const statement = `select pg_notify($1, $2), set_config('quorate.sandbox_writes', ${WRITES} || ' ' || $2, true)`;
    await queryWithin(tx, this.#warnings)(statement, [this.#channel, id]);
    return true;
  }

  #committed(id: string): void {
    const { apply } = this.#writes.get(id)!;
    const applied = Promise.resolve(this.#applying).then(apply);
    const settled = Promise.allSettled([applied]).then(([result]) => {
      if (this.#applying === settled) this.#applying = undefined;
      if (result.status === 'fulfilled') return;
      this.#warnings.emit('QUORATE_DURABILITY', 'a write of a committed transaction was lost', result.reason);
    });
    this.#applying = settled;
  }
}
