/**
 * Ties writes to the memory backend to the transactions of a PGlite database. A write waits here until its transaction
 * commits, which a `NOTIFY` reveals, whoever began the transaction. A rollback to a savepoint undoes that `NOTIFY` too.
 */
import type { PostgresClient } from '../../backends/postgres/client.ts';
import { IS_WITHIN, queryWithin } from '../../backends/postgres/driver/in-transaction.ts';
import type { PgliteClient, PgliteDatabase } from '../../backends/postgres/driver/pglite.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { randomId } from '../../runtime/random-id.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { SocketTransactions, type WriteLists } from './socket-transactions.ts';

/** A `PGlite` database. `Own` is the type of its transactions. */
export interface SandboxDatabase<Own> extends PgliteDatabase<Own> {
  /** Subscribes to all notifications, and returns a function that unsubscribes. */
  onNotification(callback: (channel: string, payload: string) => void): () => void;
  /** Whether a transaction is open. */
  isInTransaction(): boolean;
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
const OPEN_WRITES = 'quorate.sandbox_writes';

const listIn = (setting: string): string => `coalesce(current_setting('${setting}', true), '')`;
const addingTo = (setting: string, isLocal: boolean): string =>
  `set_config('${setting}', ${listIn(setting)} || ' ' || $1, ${isLocal}) as ${isLocal ? 'open' : 'kept'}`;

export class CommitLog<Note> {
  readonly db: SandboxDatabase<PgliteClient>;
  /** Resolves when the database has started. */
  readonly ready: Promise<unknown>;
  readonly #channel: string;
  /** The setting of the session that `SocketTransactions` reads. */
  readonly #keptWrites: string;
  readonly #listing: string;
  readonly #sockets: SocketTransactions;
  readonly #warnings = new Warnings();
  readonly #writes = new Map<string, DeferredWrite<Note>>();
  readonly #locks = new Map<string, Promise<unknown>>();
  readonly #unsubscribe: () => void;
  /** Set while committed writes are being applied, which takes only promise callbacks. */
  #applying: Promise<unknown> | undefined;
  #count = 0;

  /** @param hold Stops the sandbox's clock. */
  constructor(env: EngineEnv, db: SandboxDatabase<PgliteClient>, hold: () => Disposable) {
    this.db = db;
    this.#channel = `quorate_sandbox_${randomId(env)}`;
    this.#keptWrites = `quorate.${this.#channel}`;
    this.#listing = `select ${listIn(OPEN_WRITES)} as open, ${listIn(this.#keptWrites)} as kept`;
    this.#sockets = new SocketTransactions({
      db,
      statement: this.#listing,
      hold,
      onCommit: (id) => this.#committed(id),
    });
    this.#unsubscribe = db.onNotification((channel, id) => channel === this.#channel && this.#committed(id));
    this.ready = db.exec(`listen ${this.#channel}`);
  }

  close(): void {
    this.#unsubscribe();
    this.#sockets.close();
  }

  /** Returns what a request for `name` must wait for, if anything. */
  blocker(name: string | undefined): Promise<unknown> | undefined {
    return this.#sockets.catchUp() ?? this.#applying ?? (name === undefined ? undefined : this.#locks.get(name));
  }

  /** Returns the notes of the writes that `tx` has made so far. Rejects unless it is an open transaction. */
  async notes(tx: PostgresClient): Promise<Note[]> {
    const lists = (await queryWithin(tx, this.#warnings)(this.#listing))[0] as unknown as WriteLists;
    this.#sockets.update(lists);
    await this.#applying;
    return lists.open.split(' ').flatMap((id) => this.#writes.get(id)?.note ?? []);
  }

  /** Applies a write if `tx` commits. Returns the result of its check. */
  async defer(tx: PostgresClient, write: DeferredWrite<Note>): Promise<boolean> {
    let isOnSocket = false;
    // PGlite holds this query back until the transaction has ended, unless that was begun through a socket.
    const probed = this.db.exec(IS_WITHIN).then(
      ([result]) => {
        isOnSocket = Object(result!.rows[0]).within;
      },
      () => {},
    );
    await this.notes(tx);
    const id = String(++this.#count);
    const sent = Promise.withResolvers<void>();
    const ended = isOnSocket ? sent.promise : probed;
    const unlocked = ended.then(() => {
      this.#writes.delete(id);
      for (const name of write.locks ?? []) if (this.#locks.get(name) === unlocked) this.#locks.delete(name);
    });
    for (const name of write.locks ?? []) this.#locks.set(name, unlocked);
    try {
      if ((await write.check?.()) === false) return false;
      this.#writes.set(id, write);
      const onCommit = isOnSocket ? addingTo(this.#keptWrites, false) : `pg_notify('${this.#channel}', $1)::text`;
      await queryWithin(tx, this.#warnings)(`select ${onCommit}, ${addingTo(OPEN_WRITES, true)}`, [id]);
      return true;
    } finally {
      if (isOnSocket) sent.resolve(this.#sockets.follow(id));
    }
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
