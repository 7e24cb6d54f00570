/**
 * The transactional key-value store. Each commit gets the next version. A row that is overwritten or deleted moves to
 * `quorate_kv_history`, so a snapshot is only a version number: an open read transaction would keep SQLite from
 * resetting its log. History is kept for two minutes, and for longer while a snapshot renews its pin.
 */
import {
  evaluateWrite,
  type KvCallOptions,
  type KvCheck,
  type KvCommitResult,
  KvError,
  type KvScan,
  type KvSpan,
  type KvStore,
  type KvStoredEntry,
  type KvStoreSnapshot,
  type KvWrite,
} from '@quorate/cluster/kv';
import { after } from '@quorate/env/async';
import { binaryFromBytes, bytesFromBinary, offAbort, onAbort } from '@quorate/patterns/base';
import { snapshotExpired, toKvError } from '../support/kv-errors.ts';
import type { Database } from './access/database.ts';
import { currentValue, nextValue } from './counters.ts';
import { BLOB, bytesOf, type Sql } from './driver/connection.ts';

const RETENTION_MS = 120_000;
const PIN_INTERVAL_MS = RETENTION_MS / 6;
const SWEEP_INTERVAL_MS = 1000;
/** The most expired keys that one call deletes. */
const EXPIRED_MAX = 1000;
/** `waitForChange` resolves at least this often, so that it notices a jump of the clock. */
const WAIT_MAX_MS = 60_000;

const COLUMNS = 'key, version, encoding, expires, value';
/** The keys of a span, given as two parameters. */
const IN_SPAN = `key >= ${BLOB} and key < ${BLOB}`;

interface Row {
  readonly key: Uint8Array;
  readonly version: number;
  readonly encoding: number;
  readonly expires: number | null;
  readonly value: Uint8Array;
}

const versionstampOf = (version: number): string => `${version.toString(16).padStart(16, '0')}0000`;

const entryOf = ({ key, version, encoding, expires, value }: Row): KvStoredEntry => ({
  key: bytesOf(key),
  encoding,
  data: bytesOf(value),
  versionstamp: versionstampOf(version),
  expireAtMs: expires ?? undefined,
});

function currentEntry(sql: Sql, key: Uint8Array): KvStoredEntry | undefined {
  const row = sql.get<Row>(`select ${COLUMNS} from quorate_kv where key = ${BLOB}`, key);
  return row && entryOf(row);
}

/** A query for the rows of a span at a version, and its parameters. */
function rowsAt(columns: string, { start, end }: KvSpan, at: number): [string, ...(Uint8Array | number)[]] {
  const text = `select ${columns} from quorate_kv where ${IN_SPAN} and version <= ? union all
    select ${columns} from quorate_kv_history where ended > ? and ${IN_SPAN} and version <= ?`;
  return [text, start, end, at, at, start, end, at];
}

function scanAt(sql: Sql, scan: KvScan, at: number): KvStoredEntry[] {
  const [text, ...parameters] = rowsAt(scan.keysOnly ? COLUMNS.replace('value', "x'' as value") : COLUMNS, scan, at);
  const ordered = `${text} order by key ${scan.reverse ? 'desc' : 'asc'} limit ?`;
  return sql.all<Row>(ordered, ...parameters, scan.limit).map(entryOf);
}

function hasChangedSince(sql: Sql, { start, end }: KvSpan, at: number): boolean {
  const text = `select 1 from quorate_kv where ${IN_SPAN} and version > ? union all
    select 1 from quorate_kv_history where ended > ? and ${IN_SPAN} limit 1`;
  return sql.get(text, start, end, at, at, start, end) !== undefined;
}

/** Writes a key at `version`, or deletes it. */
function replace(sql: Sql, key: Uint8Array, entry: KvStoredEntry | undefined, version: number): void {
  sql.run(`insert into quorate_kv_history select ?, ${COLUMNS} from quorate_kv where key = ${BLOB}`, version, key);
  if (entry === undefined) return void sql.run(`delete from quorate_kv where key = ${BLOB}`, key);
  const text = `replace into quorate_kv values (${BLOB}, ?, ?, ?, ${BLOB})`;
  sql.run(text, key, version, entry.encoding, entry.expireAtMs ?? null, entry.data);
}

function deleteExpired(sql: Sql): void {
  const text = `select key from quorate_kv where expires <= ? limit ${EXPIRED_MAX}`;
  const expired = sql.all<{ key: Uint8Array }>(text, sql.now);
  if (expired.length === 0) return;
  const version = nextValue(sql, 'kv');
  for (const { key } of expired) replace(sql, key, undefined, version);
}

/** Versions are times in microseconds. The horizon is the oldest version that can still be read. */
function sweepHistory(sql: Sql): void {
  const { now } = sql;
  sql.run('delete from quorate_kv_pin where until < ?', now);
  const { pinned } = sql.get<{ pinned: number | null }>('select min(version) as pinned from quorate_kv_pin')!;
  const upTo = Math.min((now - RETENTION_MS) * 1000, pinned ?? Number.MAX_SAFE_INTEGER);
  const text = `select max(ended) as horizon
    from (select ended from quorate_kv_history where ended <= ? order by ended limit ${10 * EXPIRED_MAX})`;
  const { horizon } = sql.get<{ horizon: number | null }>(text, upTo)!;
  if (horizon === null) return;
  sql.run('delete from quorate_kv_history where ended <= ?', horizon);
  sql.run("replace into quorate_counter values ('kv horizon', ?)", horizon);
}

/** A strictly serializable store on SQLite. */
export class SqliteKvStore implements KvStore {
  readonly #database: Database;
  #sweptAt = 0;

  constructor(database: Database) {
    this.#database = database;
  }

  read(scans: readonly KvScan[], options?: KvCallOptions): Promise<readonly (readonly KvStoredEntry[])[]> {
    return this.#call('run', options, (sql) => scans.map((scan) => scanAt(sql, scan, Number.MAX_SAFE_INTEGER)));
  }

  commit(write: KvWrite, options?: KvCallOptions): Promise<KvCommitResult> {
    return this.#call('write', options, (sql) => this.#commit(sql, write));
  }

  snapshot(): KvStoreSnapshot {
    const { clock } = this.#database.options.env;
    /** Chosen by the first read. It must be a committed version, so that read does nothing else. */
    let version: Promise<number> | undefined;
    let pinnedAt = clock.monotonic();
    const inSnapshot = async <T>(
      access: 'run' | 'write',
      options: KvCallOptions | undefined,
      work: (sql: Sql, at: number) => T,
    ): Promise<T> => {
      version ??= this.#call('run', undefined, (sql) => currentValue(sql, 'kv')).catch((error: unknown) => {
        version = undefined;
        throw error;
      });
      const at = await version;
      const pins = access === 'run' && clock.monotonic() - pinnedAt > PIN_INTERVAL_MS;
      if (pins) pinnedAt = clock.monotonic();
      return this.#call(access, options, (sql) => {
        if (at < currentValue(sql, 'kv horizon')) throw snapshotExpired();
        if (pins) sql.run('replace into quorate_kv_pin values (?, ?)', at, sql.now + RETENTION_MS);
        return work(sql, at);
      });
    };
    return {
      read: (scans, options) => inSnapshot('run', options, (sql, at) => scans.map((scan) => scanAt(sql, scan, at))),
      count: (span, options) =>
        inSnapshot('run', options, (sql, at) => {
          const [text, ...parameters] = rowsAt('1', span, at);
          return sql.get<{ count: number }>(`select count(*) as count from (${text})`, ...parameters)!.count;
        }),
      commit: (reads, write, options) =>
        inSnapshot('write', options, (sql, at) =>
          reads.some((span) => hasChangedSince(sql, span, at)) ? { kind: 'conflict' } : this.#commit(sql, write),
        ),
      close() {},
    };
  }

  async waitForChange(known: readonly KvCheck[], options?: KvCallOptions): Promise<void> {
    const { env } = this.#database.options;
    const entries = await this.#call('run', options, (sql) => known.map(({ key }) => currentEntry(sql, key)));
    const expiresAtMs = Math.min(...entries.map((entry) => entry?.expireAtMs ?? Number.POSITIVE_INFINITY));
    const ended = new AbortController();
    const listener = { handleEvent: () => ended.abort() };
    using _timer = after(env, Math.min(WAIT_MAX_MS, expiresAtMs - env.clock.wall()), listener.handleEvent);
    if (options?.signal?.aborted === true) ended.abort();
    onAbort(options?.signal, listener);
    const topic = `kv/${JSON.stringify(known.map(({ key, versionstamp }) => [binaryFromBytes(key), versionstamp]))}`;
    const hasChanged = (sql: Sql): boolean =>
      known.some(({ key, versionstamp }) => currentEntry(sql, key)?.versionstamp !== versionstamp);
    for await (const _ of this.#database.listen(topic, hasChanged, ended.signal)) break;
    offAbort(options?.signal, listener);
    if (options?.signal?.aborted === true) throw aborted(options.signal);
  }

  #commit(sql: Sql, write: KvWrite): KvCommitResult {
    this.#database.pages.isNewWork = write.mutations.some(({ kind }) => kind !== 'delete');
    const version = Math.max(currentValue(sql, 'kv') + 1, sql.now * 1000);
    const versionstamp = versionstampOf(version);
    const effect = evaluateWrite(write, versionstamp, (key) => currentEntry(sql, bytesFromBinary(key)));
    if (effect.kind === 'check-failed') return effect;
    sql.run("replace into quorate_counter values ('kv', ?)", version);
    for (const [key, entry] of effect.changes) replace(sql, bytesFromBinary(key), entry, version);
    if (Math.abs(sql.now - this.#sweptAt) >= SWEEP_INTERVAL_MS) {
      this.#sweptAt = sql.now;
      sweepHistory(sql);
    }
    return { kind: 'committed', versionstamp };
  }

  /** Deletes expired keys before every operation, which therefore does not see them. */
  async #call<T>(access: 'run' | 'write', options: KvCallOptions | undefined, work: (sql: Sql) => T): Promise<T> {
    const signal = options?.signal;
    const withoutExpired = (sql: Sql): T => {
      deleteExpired(sql);
      return work(sql);
    };
    try {
      return await this.#database[access](withoutExpired, { signal });
    } catch (error) {
      throw signal?.aborted === true && error === signal.reason
        ? aborted(signal)
        : toKvError(error, access === 'write');
    }
  }
}

const aborted = ({ reason }: AbortSignal): KvError => new KvError('aborted', 'the call was aborted', { cause: reason });
