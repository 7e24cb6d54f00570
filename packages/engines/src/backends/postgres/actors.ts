/**
 * Durable actors in PostgreSQL. A commit is one statement, which updates the rows of its shards first. That locks them,
 * so a takeover either waits for the commit or makes it fail.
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
import type { MigrationStep } from '../sql/migrations.ts';
import type { Query, Row } from './client.ts';
import { index, table } from './migrations/steps.ts';
import type { Tables } from './schema.ts';

export const actorSchema = ({ actor, actorShard }: Tables): readonly MigrationStep[] => [
  table(
    actorShard,
    `name text collate "C",
    shard int,
    generation bigint not null,
    seq bigint not null,
    primary key (name, shard)`,
    { fillfactor: 20 },
  ),
  table(
    actor,
    `key text collate "C",
    name text collate "C",
    shard int not null,
    value text not null,
    due_at bigint,
    primary key (key, name)`,
    { fillfactor: 70 },
  ),
  index('quorate_actor_due', actor, '(name, shard, due_at) where due_at is not null'),
];

/** A list is passed as lines of text, which needs no escaping in any driver. An empty line is null. */
const lines = <T>(items: readonly T[], field: (item: T) => string | number | undefined): string =>
  items.map(field).join('\n');
const LIST = (parameter: number, type: string): string => `string_to_array($${parameter}, chr(10), '')::${type}[]`;

function accepted(fences: readonly ActorShardFence[], rows: readonly Row[]): boolean[] {
  const shards = new Set(rows.map((row) => Number(row['shard'])));
  return fences.map(({ shard }) => shards.has(shard));
}

export class PostgresActors implements ActorStore {
  readonly #query: Query;
  readonly #sql: Readonly<Record<'claim' | 'load' | 'commit' | 'due' | 'keys', string>>;

  constructor(query: Query, { actor, actorShard, lockTimeout }: Tables) {
    this.#query = query;
    this.#sql = {
      claim: `insert into ${actorShard} as s (name, shard, generation, seq)
select $1, shard, generation, 0 from unnest(${LIST(2, 'int')}, ${LIST(3, 'bigint')}) g (shard, generation)
where ${lockTimeout} order by shard
on conflict (name, shard) do update
set generation = excluded.generation, seq = case when s.generation = excluded.generation then s.seq else 0 end
where s.generation <= excluded.generation returning shard`,
      // The concatenation keeps the planner from using a stale estimate for `name` to scan the whole group.
      load: `select key, value from ${actor} where key = any(${LIST(2, 'text')}) and name || '' = $1`,
      // A repeated commit writes the same rows again, which is harmless because no later one has been applied.
      commit: `with fenced as (
  update ${actorShard} s set seq = g.seq
  from unnest(${LIST(2, 'int')}, ${LIST(3, 'bigint')}, ${LIST(4, 'bigint')}) g (shard, generation, seq)
  where s.name = $1 and s.shard = g.shard and s.generation = g.generation and s.seq between g.seq - 1 and g.seq
    and ${lockTimeout}
  returning s.shard
), writes as (
  select * from unnest(${LIST(5, 'int')}, ${LIST(6, 'text')}, ${LIST(7, 'text')}, ${LIST(8, 'bigint')})
    w (shard, key, value, due_at)
  where shard in (select shard from fenced)
), stored as (
  insert into ${actor} (key, name, shard, value, due_at)
  select key, $1, shard, value, due_at from writes where value is not null
  on conflict (key, name) do update set value = excluded.value, due_at = excluded.due_at
), deleted as (
  delete from ${actor} where key = any(array(select key from writes where value is null)) and name || '' = $1
)
select shard from fenced`,
      due: `select g.shard, d.key, d.due_at::text as due from unnest(${LIST(2, 'int')}) g (shard), lateral (
  select key, due_at from ${actor} a where name = $1 and a.shard = g.shard and due_at between $5::bigint and $3::bigint
  order by due_at limit $4::int
) d`,
      keys: `select key from ${actor} where key >= $2 and key < $3 and key > $4 and name || '' = $1
order by key limit $5::int`,
    };
  }

  async claim(group: string, fences: readonly ActorShardFence[]): Promise<readonly boolean[]> {
    const lists = [lines(fences, ({ shard }) => shard), lines(fences, ({ generation }) => generation)];
    return accepted(fences, await this.#query(this.#sql.claim, [group, ...lists]));
  }

  async load(group: string, rows: readonly ActorRowKey[]): Promise<readonly (string | undefined)[]> {
    const found = await this.#query(this.#sql.load, [group, lines(rows, ({ key }) => key)]);
    const values = new Map(found.map((row) => [row['key'], row['value'] as string]));
    return rows.map(({ key }) => values.get(key));
  }

  async commit(group: string, commits: readonly ActorCommit[]): Promise<readonly boolean[]> {
    const writes = commits.flatMap((commit) => commit.writes);
    const shardOfWrite = commits.flatMap(({ shard, writes }) => writes.map(() => shard));
    const rows = await this.#query(this.#sql.commit, [
      group,
      lines(commits, ({ shard }) => shard),
      lines(commits, ({ generation }) => generation),
      lines(commits, ({ sequence }) => sequence),
      shardOfWrite.join('\n'),
      lines(writes, ({ key }) => key),
      lines(writes, ({ value }) => value),
      lines(writes, ({ dueAt }) => dueAt),
    ]);
    return accepted(commits, rows);
  }

  async due(
    group: string,
    shards: readonly number[],
    until: number,
    limit: number,
    from: number = 0,
  ): Promise<readonly DueActorRow[]> {
    const rows = await this.#query(this.#sql.due, [group, shards.join('\n'), until, limit, from]);
    return rows.map((row) => ({ shard: Number(row['shard']), key: row['key'] as string, dueAt: Number(row['due']) }));
  }

  async keys(group: string, { prefix, cursor = '', limit }: ActorKeyQuery): Promise<ActorKeyPage> {
    const rows = await this.#query(this.#sql.keys, [group, prefix, `${prefix}\x7f`, cursor, limit]);
    const keys = rows.map((row) => row['key'] as string);
    return { keys, next: keys[limit - 1] };
  }
}
