/**
 * Applies the connection's `max_page_count` to new work only. Claims and completions need pages too, so a file that
 * refused every write could never be drained.
 */
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { Connection } from '../driver/connection.ts';

/** SQLite's default was this until version 3.45, and is higher since. */
const UNLIMITED = 1_073_741_823;
/** Other writes may exceed the limit by this share of it, or by `RESERVE_MIN_PAGES` if that is more. */
const RESERVE_SHARE = 0.5;
const RESERVE_MIN_PAGES = 4096;

const usedPages = (sql: Connection): number => sql.setting('main.page_count') - sql.setting('main.freelist_count');

function setLimit(sql: Connection, pages: number): number {
  sql.exec(`pragma main.max_page_count = ${pages}`);
  return sql.setting('main.max_page_count');
}

/** `if-growing` counts as new work only if it needs a further page. */
export type NewWork = boolean | 'if-growing';

export class PageLimit {
  /** Whether the running write is new work. The write itself may change this. */
  isNewWork: NewWork = false;
  readonly #path: string;
  /** The application's limit. */
  #pages = UNLIMITED;
  /** What the connection reported after the last transaction. SQLite raises a limit to the size of the file. */
  #restored: number | undefined;
  #lifted: { readonly sql: Connection; readonly pages: number } | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Call this when a transaction has begun. */
  lift(sql: Connection): void {
    const pages = sql.setting('main.max_page_count');
    if (pages !== this.#restored) this.#pages = pages;
    if (this.#pages >= UNLIMITED) return;
    const reserve = Math.max(Math.ceil(this.#pages * RESERVE_SHARE), RESERVE_MIN_PAGES);
    this.#lifted = { sql, pages: setLimit(sql, this.#pages + reserve) };
  }

  /** Runs one write of the transaction. If this throws, roll back. */
  run<T>(sql: Connection, isNewWork: NewWork, work: (sql: Connection) => T): T {
    if (this.#lifted === undefined) return work(sql);
    this.isNewWork = isNewWork;
    const before = usedPages(sql);
    const result = work(sql);
    const kind = this.isNewWork;
    if (kind === false || usedPages(sql) < this.#pages || (kind === 'if-growing' && usedPages(sql) <= before))
      return result;
    const message = `SQLite: ${this.#path} is full: delete data, or raise its max_page_count of ${this.#pages}`;
    throw new EngineError('unavailable', message, { reason: 'no-space', outcome: 'not-applied' });
  }

  /** Call this when the transaction has ended. */
  restore(): void {
    if (this.#lifted === undefined) return;
    const { sql, pages } = this.#lifted;
    this.#lifted = undefined;
    try {
      // A callback may have set another limit.
      if (sql.setting('main.max_page_count') === pages) this.#restored = setLimit(sql, this.#pages);
    } catch {
      // The connection is closed, which the next transaction reports.
    }
  }
}
