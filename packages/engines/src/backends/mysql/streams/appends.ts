/** Appends events without a position. Only the marks of their keys and ids are locked. */
import { LruMap } from '@quorate/patterns/resilience';
import type { NewStreamEvent, StreamAppend, StreamRefusal } from '../../../ports/stream-store.ts';
import type { Transactions } from '../../../ports/transactions.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { type Admission, admit } from '../../support/stream-log.ts';
import type { MysqlClient, Query } from '../client.ts';
import { queryWithin, writeWithin, ZERO_IF_WITHIN } from '../driver/in-transaction.ts';
import { isDuplicateKey, isLocked, isOutOfRange } from '../errors.ts';
import { ALL, BY_KEY, bytes, INSERT, NOW, SHARED_LOCK, sharedLock, withoutSafeUpdates } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { bytesIn, inStatements } from '../statement-size.ts';

export const NOW_MS: string = `${NOW} div 1000`;
const ROW_BYTES = 200;
const WITNESSES_MAX = 1000;
/** If a versioned and an unversioned first append overlap, both succeed. Only a new check then finds the versions. */
const WITNESS_MS = 100;

/** The evidence that a stream is unversioned. It cannot become versioned before all its events have been deleted. */
interface Witness {
  /** One of its events. */
  readonly seq: number;
  /** The monotonic time from which the marks are checked again. */
  validUntil: number;
}

/** An expression that is 0 or fails its statement, and its parameters. */
type Guard = readonly [sql: string, ...values: unknown[]];

/** Is 1 if the stream with the name `?` is versioned. */
export const isVersionedSql = ({ streamMark }: Tables): string =>
  `(select 1 from ${streamMark} ${BY_KEY} where stream = ? and kind = 'key' limit 1)`;

/** Writes a short text as bytes. The driver takes several times as long to escape a parameter. */
const literal = (text: string): string => (text === '' ? "''" : `x'${bytes(text).toString('hex')}'`);

const hasIds = ({ events }: StreamAppend): boolean => events.some(({ isUnique }) => isUnique);

/** Sorted, so that two producers lock them in the same order, and split into statements. */
const inOrder = (names: readonly string[]): string[][] =>
  inStatements([...new Set(names)].sort(), (name) => 700 + bytesIn([name]));

export class MysqlAppends {
  readonly #env: EngineEnv;
  readonly #tables: Tables;
  readonly #query: Query;
  readonly #transactions: Transactions<MysqlClient>;
  readonly #witnesses = new LruMap<Witness>(WITNESSES_MAX);

  constructor(env: EngineEnv, tables: Tables, query: Query, transactions: Transactions<MysqlClient>) {
    this.#env = env;
    this.#tables = tables;
    this.#query = query;
    this.#transactions = transactions;
  }

  async append(stream: string, append: StreamAppend, tx?: MysqlClient): Promise<StreamRefusal | undefined> {
    try {
      if (tx === undefined && (await this.#appendIfWitnessed(stream, append))) return undefined;
      return await this.#append(stream, append, tx);
    } catch (error) {
      if (tx === undefined && isDuplicateKey(error)) return undefined;
      throw error;
    }
  }

  /** Saves the request of `#isVersioned`. Returns false if it has stored nothing. */
  async #appendIfWitnessed(stream: string, append: StreamAppend): Promise<boolean> {
    const witness = this.#witnesses.get(stream);
    if (witness === undefined || append.isVersioned !== false || hasIds(append)) return false;
    const now = this.#env.clock.monotonic();
    const checksMarks = now >= witness.validUntil;
    const statements = this.#insertions(stream, append, append, this.#unversionedGuard(stream, witness, checksMarks));
    if (statements.length > 1) return false;
    try {
      await this.#query(...statements[0]!);
    } catch (error) {
      if (isOutOfRange(error) || (checksMarks && isLocked(error))) return false;
      throw error;
    }
    if (checksMarks) witness.validUntil = now + WITNESS_MS;
    return true;
  }

  /**
   * Overflows if the event is gone or locked. A subquery of an insert locks what it reads until the commit, so this one
   * reads a single row by its primary key, and a transaction of the application cannot use it.
   *
   * @param checksMarks Whether it also overflows if a key has a version, and fails if it meets a locked mark. That locks
   * a gap in which other streams insert their marks, so only the first append in each `WITNESS_MS` does it.
   */
  #unversionedGuard(stream: string, { seq }: Witness, checksMarks: boolean): Guard {
    const { streamEvent, streamMark } = this.#tables;
    // After a restart or a failover, another event can have the same `seq`.
    const isGone = `((select 0 from ${streamEvent} w where seq = ? and stream = ? and version = 0 ${sharedLock(false)}) is null)`;
    if (!checksMarks) return [`(~0 + ${isGone}) = 0`, seq, bytes(stream)];
    const mark = `select 0 from ${streamMark} ${BY_KEY} where stream = ? and kind = 'key' limit 1 ${SHARED_LOCK} nowait`;
    return [`(~0 + ${isGone} + ((${mark}) is not null)) = 0`, seq, bytes(stream), bytes(stream)];
  }

  async #append(stream: string, append: StreamAppend, tx?: MysqlClient): Promise<StreamRefusal | undefined> {
    // As a subquery of the insert, this would lock marks and wait for the transactions of other streams.
    const isVersioned = await this.#isVersioned(stream, tx);
    if (append.isVersioned && isVersioned === false) return { kind: 'unversioned' };
    const hasVersions = isVersioned ?? append.isVersioned === true;
    const hasMarks = hasVersions || hasIds(append);
    const write = async (within: MysqlClient): Promise<StreamRefusal | undefined> => {
      const admission = hasMarks ? await this.#mark(queryWithin(within), stream, append, hasVersions) : append;
      for (const statement of this.#insertions(stream, append, admission, tx && [ZERO_IF_WITHIN]))
        await (tx === undefined ? queryWithin(within)(...statement) : writeWithin(tx, ...statement));
      return 'refusal' in admission ? admission.refusal : undefined;
    };
    if (tx !== undefined) return write(tx);
    const statements = hasMarks ? [] : this.#insertions(stream, append, append);
    if (statements.length === 1) return void (await this.#query(...statements[0]!));
    const refusal = await this.#transactions.run(write);
    // A repetition finds the version that its first copy has left.
    const stored = `select 1 from ${this.#tables.streamEvent} where append_key = ? limit 1`;
    return refusal && (await this.#query(stored, [bytes(append.id)])).count === 0 ? refusal : undefined;
  }

  /** Returns undefined if the stream has no events. It takes no locks, and renews the stream's witness. */
  async #isVersioned(stream: string, tx: MysqlClient | undefined): Promise<boolean | undefined> {
    const sql = `select ${isVersionedSql(this.#tables)} as versioned,
  (select seq from ${this.#tables.streamEvent} force index (by_pos) where stream = ? order by pos desc limit 1) as seq limit 1`;
    const { rows } = await (tx === undefined ? this.#query : queryWithin(tx))(sql, [bytes(stream), bytes(stream)]);
    const { versioned, seq } = rows[0]!;
    const isVersioned = seq === null ? undefined : versioned !== null;
    const validUntil = this.#env.clock.monotonic() + WITNESS_MS;
    if (isVersioned === false) this.#witnesses.set(stream, { seq: Number(seq), validUntil });
    else this.#witnesses.delete(stream);
    return isVersioned;
  }

  /** Locks the marks, decides on the append, and leaves the marks as they will be once its events are inserted. */
  async #mark(query: Query, stream: string, append: StreamAppend, hasVersions: boolean): Promise<Admission> {
    const marks = this.#tables.streamMark;
    const insert = `${INSERT} into ${marks} (stream, kind, name, version, fingerprint) values ? on duplicate key update`;
    const named = 'stream = ? and kind = ? and name in (?)';
    const fingerprints = new Map<string, string>();
    const lock = async (kind: string, names: readonly string[]): Promise<Map<string, number>> => {
      const found = new Map<string, number>();
      for (const part of inOrder(names)) {
        await query(`${insert} version = version`, [part.map((name) => [bytes(stream), kind, bytes(name), 0, null])]);
        const select = `select name, version, fingerprint from ${marks} ${BY_KEY} where ${named} ${ALL} for update`;
        for (const { name, version, fingerprint } of (await query(select, [bytes(stream), kind, part.map(bytes)]))
          .rows) {
          found.set(String(name), Number(version));
          if (fingerprint !== null) fingerprints.set(String(name), String(fingerprint));
        }
      }
      return found;
    };
    const uniqueIds = (events: readonly NewStreamEvent[]): string[] =>
      events.flatMap(({ id, isUnique }) => (isUnique ? id : []));
    const keys = await lock('key', hasVersions ? append.events.map(({ key }) => key) : []);
    const ids = await lock('id', uniqueIds(append.events));
    const admission = admit(append, {
      isVersioned: hasVersions,
      fingerprintOf: (id) => (ids.get(id) === 0 ? undefined : (fingerprints.get(id) ?? '')),
      versionOf: (key) => keys.get(key)!,
    });
    const given = new Map(admission.events.map(({ id, fingerprint }) => [id, fingerprint && bytes(fingerprint)]));
    const settle = async (kind: string, locked: typeof keys, versions: Map<string, number>): Promise<void> => {
      for (const part of inOrder([...versions.keys()]))
        await query(`${insert} version = values(version), fingerprint = values(fingerprint)`, [
          part.map((name) => [
            bytes(stream),
            kind,
            bytes(name),
            versions.get(name),
            (kind === 'id' && given.get(name)) || null,
          ]),
        ]);
      const unused = [...locked].flatMap(([name, version]) => (version === 0 && !versions.has(name) ? name : []));
      for (const part of inOrder(unused))
        await query(withoutSafeUpdates(`delete ${marks} from ${marks} ${BY_KEY} where ${named}`), [
          bytes(stream),
          kind,
          part.map(bytes),
        ]);
    };
    const { events, versions = [] } = admission;
    await settle('key', keys, new Map(versions.map((version, at) => [events[at]!.key, version])));
    await settle('id', ids, new Map(uniqueIds(events).map((id) => [id, 1])));
    return admission;
  }

  #insertions(
    stream: string,
    append: StreamAppend,
    admission: Admission,
    [guard, ...guardValues]: Guard = ['0'],
  ): [string, unknown[]][] {
    const columns = 'stream, append_key, id, is_unique, event_key, hash, version, partitions, headers, body, time_ms';
    const sizeOf = ({ id, key, headers, body }: NewStreamEvent): number =>
      ROW_BYTES + bytesIn([stream, id, key, headers, body]);
    const name = literal(stream);
    let index = 0;
    return inStatements(admission.events, sizeOf).map((part) => {
      const rows = part.map(({ id, isUnique, key, hash, headers }, at) => {
        const marker = index === 0 && append.mayRepeat ? literal(append.id) : 'null';
        const version = admission.versions?.[index] ?? 0;
        index += 1;
        // Numbering raises each time to that of the previous event, so only the first needs the costly precise one.
        const timeMs = at === 0 ? `${NOW_MS} + (${guard})` : '1000 * unix_timestamp()';
        const event = `${literal(id)},${isUnique ? 1 : 0},${literal(key)},${hash},${version}`;
        return `(${name},${marker},${event},${append.partitions},${literal(headers)},?,${timeMs})`;
      });
      const values: unknown[] = part.map(({ body }) => bytes(body));
      values.splice(1, 0, ...guardValues);
      return [`${INSERT} into ${this.#tables.streamEvent} (${columns}) values ${rows}`, values];
    });
  }
}
