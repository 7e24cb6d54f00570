/**
 * Upgrades existing tables one step at a time. Each step is a transaction, so it holds only its own locks, and the next
 * `prepare()` continues after an interruption. The version is recorded last.
 */

import { type EngineEnv, sleep } from '../../../runtime/async/time.ts';
import { LOCK_WAIT_MAX_MS, pauseAfter } from '../../sql/lock-waits.ts';
import type { MigrationProgress } from '../../sql/migration-progress.ts';
import type { VersionedStep } from '../../sql/migrations.ts';
import { faultOf, isLockTimeout } from '../errors.ts';
import { qualify, quoteLiteral, tablesIn } from '../schema.ts';
import { inspect } from './inspection.ts';
import { lastStatements, MIGRATION_LOCK, migrationBlock, QUIETLY, statementOf } from './script.ts';
import type { MigrationSession } from './session.ts';
import { oidOf } from './steps.ts';

/** A smaller table is indexed within milliseconds. A concurrent build would wait for every older transaction. */
const CONCURRENT_MIN_BYTES = 2 ** 20;
const RETRY_MS = 250;

const TIMEOUTS = `select name, setting from pg_settings where name in ('statement_timeout', 'lock_timeout', 'transaction_timeout')`;
const TRY_LOCK = `pg_try_advisory_xact_lock(${MIGRATION_LOCK})`;

export class Upgrade {
  readonly #env: EngineEnv;
  readonly #session: MigrationSession;
  readonly #schema: string;
  readonly #progress: MigrationProgress;
  /** How often the current step has waited for a table's lock in vain. */
  #lockTimeouts = 0;

  constructor(env: EngineEnv, session: MigrationSession, schema: string, progress: MigrationProgress) {
    this.#env = env;
    this.#session = session;
    this.#schema = schema;
    this.#progress = progress;
  }

  /**
   * It polls for the lock of migrations. A statement that waited for it would keep a snapshot, for which a concurrent
   * build of an index waits in turn.
   *
   * @param isForced Whether to run the last step even if the catalog is complete.
   */
  async run(isForced: boolean): Promise<void> {
    for (; ; await sleep(this.#env, RETRY_MS)) {
      if ((await this.#session.query(`select ${TRY_LOCK} as free`))[0]?.['free'] !== true) {
        this.#progress.begin('is waiting for another process that migrates');
        continue;
      }
      const { pending, missing, isNewer } = await inspect(this.#session.query, this.#schema);
      if (isNewer || (missing.length === 0 && !isForced)) return;
      try {
        if (await this.#apply(pending)) return;
      } catch (error) {
        if (!isLockTimeout(error) && faultOf(error) !== 'conflict') throw error;
      }
    }
  }

  /** Returns false if another process has the lock. */
  async #apply(pending: readonly VersionedStep[]): Promise<boolean> {
    const count = pending.length + 1;
    for (const [index, step] of pending.entries()) {
      this.#progress.step(index, count, step.name);
      if (await this.#needsConcurrentBuild(step)) {
        if (!(await this.#buildConcurrently(step))) return false;
      } else await this.#transact([statementOf(tablesIn(this.#schema), step)]);
    }
    this.#progress.step(pending.length, count, 'functions, triggers and sequences');
    await this.#transact(lastStatements(this.#schema));
    return true;
  }

  /** The statements of one message form a transaction, also behind a pooler. */
  async #transact(statements: readonly string[]): Promise<void> {
    const block = migrationBlock(
      this.#schema,
      [QUIETLY, `if not ${TRY_LOCK} then raise lock_not_available; end if;`],
      statements,
      pauseAfter(this.#lockTimeouts + 1),
    );
    const startedAt = this.#env.clock.monotonic();
    try {
      await this.#session.query(`set transaction isolation level read committed;
set local statement_timeout = 0; ${block}`);
      this.#lockTimeouts = 0;
    } catch (error) {
      if (this.#env.clock.monotonic() - startedAt >= LOCK_WAIT_MAX_MS) this.#lockTimeouts++;
      throw error;
    }
  }

  /** Behind a pooler, neither the lock nor the lifted timeouts would cover the build. */
  async #needsConcurrentBuild({ concurrent }: VersionedStep): Promise<boolean> {
    if (concurrent === undefined || !this.#session.isDirect) return false;
    const sql = `select pg_relation_size(${oidOf(concurrent.table)}) >= ${CONCURRENT_MIN_BYTES} as large`;
    return (await this.#session.query(sql))[0]?.['large'] === true;
  }

  /** The lock belongs to the session, so it lasts for as long as the server builds, even if this process has ended. */
  async #buildConcurrently({ concurrent, creates, isDone }: VersionedStep): Promise<boolean> {
    const { query } = this.#session;
    const timeouts = await query(TIMEOUTS);
    const setTimeouts = (value?: string): string =>
      timeouts.map(({ name, setting }) => `set ${name} = ${quoteLiteral(value ?? String(setting))};`).join(' ');
    if ((await query(`select pg_try_advisory_lock(${MIGRATION_LOCK}) as free`))[0]?.['free'] !== true) return false;
    try {
      await query(setTimeouts('0'));
      const [row] = await query(`select ${isDone} as done, ${oidOf(qualify(this.#schema, creates!))}::text as invalid`);
      if (row?.['done'] === true) return true;
      if (typeof row?.['invalid'] === 'string') await query(`drop index concurrently ${row['invalid']}`);
      await query(concurrent!.sql);
      return true;
    } finally {
      // This fails only with the session, which then takes its lock and its settings with it.
      await query(`${setTimeouts()} select pg_advisory_unlock(${MIGRATION_LOCK})`).catch(() => {});
    }
  }
}
