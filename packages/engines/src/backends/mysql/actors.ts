/**
 * Durable actors in MySQL.
 *
 * A transaction of several statements would let a paused process keep its shards locked, and so block their takeover.
 * A commit is therefore one `insert … select`. Such a statement writes to one table and cannot delete, so each shard's
 * fence is a row of the same table with an empty `id`, and a deleted row is set to null before it is removed.
 */
import type {
  ActorCommit,
  ActorKeyPage,
  ActorKeyQuery,
  ActorRowKey,
  ActorShardFence,
  ActorStore,
  DueActorRow,
} from '../../ports/actor-store.ts';
import { asUnknown, isEngineError } from '../../runtime/errors/engine-error.ts';
import { allParts } from '../support/partial-writes.ts';
import type { Query } from './client.ts';
import { ALL, BY_KEY, bytes, INSERT, withoutSafeUpdates } from './expressions.ts';
import type { Tables } from './schema.ts';
import { bytesIn, inStatements } from './statement-size.ts';

export const ACTOR_COLUMNS = `name varbinary(64), shard int, id varbinary(900), value longblob, due_at bigint,
  generation bigint not null, seq bigint not null, primary key (name, shard, id), index due (name, shard, due_at)`;

const repeated = (items: readonly unknown[], sql: string, separator: string): string =>
  items.map(() => sql).join(separator);

/** A condition for a list of rows, and its parameters. */
const byKeys = (group: string, rows: readonly ActorRowKey[]): [string, unknown[]] => [
  `name = ? and (${repeated(rows, '(shard = ? and id = ?)', ' or ')})`,
  [bytes(group), ...rows.flatMap(({ shard, key }) => [shard, bytes(key)])],
];

export class MysqlActors implements ActorStore {
  readonly #query: Query;
  readonly #table: string;

  constructor(query: Query, { actor }: Tables) {
    this.#query = query;
    this.#table = actor;
  }

  async claim(group: string, fences: readonly ActorShardFence[]): Promise<readonly boolean[]> {
    await this.#query(
      `${INSERT} into ${this.#table} (name, shard, id, generation, seq) values ${repeated(fences, `(?, ?, x'', ?, 0)`, ', ')}
on duplicate key update seq = if(generation < values(generation), 0, seq), generation = greatest(generation, values(generation))`,
      fences.flatMap(({ shard, generation }) => [bytes(group), shard, generation]),
    );
    const stored = await this.#fences(group, fences);
    return fences.map(({ shard, generation }) => stored.get(shard)?.generation === generation);
  }

  async load(group: string, rows: readonly ActorRowKey[]): Promise<readonly (string | undefined)[]> {
    const [condition, parameters] = byKeys(group, rows);
    const select = `select id, value from ${this.#table} ${BY_KEY} where ${condition} and value is not null ${ALL}`;
    const found = await this.#query(select, parameters);
    const values = new Map(found.rows.map(({ id, value }) => [String(id), String(value)]));
    return rows.map(({ key }) => values.get(key));
  }

  async commit(group: string, commits: readonly ActorCommit[]): Promise<readonly boolean[]> {
    const parts = inStatements(commits, ({ writes }) => bytesIn(writes.flatMap(({ key, value }) => [key, value])));
    return (await allParts(parts.map((part) => this.#commit(group, part)))).flat();
  }

  async #commit(group: string, commits: readonly ActorCommit[]): Promise<readonly boolean[]> {
    const table = this.#table;
    const rows = commits.flatMap(({ shard, generation, sequence, writes }) => [
      [shard, generation, sequence, bytes(''), null, null],
      ...writes.map(({ key, value, dueAt }) => {
        return [shard, generation, sequence, bytes(key), value === undefined ? null : bytes(value), dueAt ?? null];
      }),
    ]);
    // The first branch gives the columns their types. MariaDB would otherwise truncate a long value silently.
    const given = `select shard s, generation g, seq n, id i, value v, due_at d from ${table} where false
union all ${repeated(rows, 'select ?, ?, ?, ?, ?, ?', ' union all ')}`;
    // A repeated commit writes the same rows again, which is harmless because no later one has been applied.
    await this.#query(
      `${INSERT} into ${table} (name, shard, id, value, due_at, generation, seq)
select f.name, w.s, w.i, w.v, w.d, w.g, w.n from (${given}) w
straight_join ${table} f ${BY_KEY} on f.name = ? and f.shard = w.s and f.id = x''
where f.generation = w.g and f.seq between w.n - 1 and w.n for update
on duplicate key update ${['value', 'due_at', 'generation', 'seq'].map((column) => `${table}.${column} = values(${column})`)}`,
      [...rows.flat(), bytes(group)],
    );
    const [stored] = await Promise.all([this.#fences(group, commits), this.#removeDeleted(group, commits)]).catch(
      (error: unknown) => {
        throw isEngineError(error) ? asUnknown(error) : error;
      },
    );
    return commits.map(({ shard, generation, sequence }) => {
      const fence = stored.get(shard);
      return fence?.generation === generation && fence.sequence === sequence;
    });
  }

  async due(
    group: string,
    shards: readonly number[],
    until: number,
    limit: number,
    from: number = 0,
  ): Promise<readonly DueActorRow[]> {
    const page = `(select shard, id, due_at from ${this.#table} force index (due)
where name = ? and shard = ? and due_at between ? and ? order by due_at limit ?)`;
    const { rows } = await this.#query(
      `select * from (${repeated(shards, page, ' union all ')}) pages ${ALL}`,
      shards.flatMap((shard) => [bytes(group), shard, from, until, limit]),
    );
    return rows.map(({ shard, id, due_at }) => ({ shard: Number(shard), key: String(id), dueAt: Number(due_at) }));
  }

  /** The cursor is `<shard>/<key>` of the last row. */
  async keys(group: string, { shards, prefix, cursor = '0/', limit }: ActorKeyQuery): Promise<ActorKeyPage> {
    const [shard, after] = [Number.parseInt(cursor, 10), cursor.replace(/^\d+\//, '')];
    const { rows } = await this.#query(
      `select shard, id from ${this.#table} ${BY_KEY} where name = ? and shard in (?) and id >= ? and id < ?
and (shard > ? or (shard = ? and id > ?)) and value is not null order by shard, id limit ?`,
      [bytes(group), shards, bytes(prefix), bytes(`${prefix}\x7f`), shard, shard, bytes(after), limit],
    );
    const last = rows[limit - 1];
    return { keys: rows.map(({ id }) => String(id)), next: last && `${last['shard']}/${last['id']}` };
  }

  /** MySQL reports only the number of rows that a statement has written, so the result is read afterwards. */
  async #fences(
    group: string,
    fences: readonly ActorShardFence[],
  ): Promise<Map<number, { generation: number; sequence: number }>> {
    const { rows } = await this.#query(
      `select shard, generation, seq from ${this.#table} ${BY_KEY} where name = ? and shard in (?) and id = x'' ${ALL}`,
      [bytes(group), fences.map(({ shard }) => shard)],
    );
    return new Map(
      rows.map(({ shard, generation, seq }) => [
        Number(shard),
        { generation: Number(generation), sequence: Number(seq) },
      ]),
    );
  }

  /** Needs no fence, because a null value and a missing row mean the same. */
  async #removeDeleted(group: string, commits: readonly ActorCommit[]): Promise<void> {
    const deleted = commits.flatMap(({ shard, writes }) =>
      writes.filter(({ value }) => value === undefined).map(({ key }) => ({ shard, key })),
    );
    if (deleted.length === 0) return;
    const [condition, parameters] = byKeys(group, deleted);
    await this.#query(
      withoutSafeUpdates(`delete from ${this.#table} where ${condition} and value is null`),
      parameters,
    );
  }
}
