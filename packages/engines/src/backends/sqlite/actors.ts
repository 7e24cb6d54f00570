/** The rows of durable actors. The column `name` holds the group. */
import type { ActorCommit, ActorStore, DueActorRow } from '../../ports/actor-store.ts';
import type { Database } from './access/database.ts';
import { type Sql, startsWith } from './driver/connection.ts';

interface Shard {
  readonly generation: number;
  readonly sequence: number;
}

const shardOf = (sql: Sql, group: string, shard: number): Shard | undefined =>
  sql.get<Shard>('select generation, sequence from quorate_actor_shard where name = ? and shard = ?', group, shard);

function commit(sql: Sql, group: string, { shard, generation, sequence, writes }: ActorCommit): boolean {
  const stored = shardOf(sql, group, shard);
  if (stored?.generation !== generation) return false;
  if (stored.sequence !== sequence - 1) return stored.sequence === sequence;
  sql.run('update quorate_actor_shard set sequence = ? where name = ? and shard = ?', sequence, group, shard);
  const upsert = `insert into quorate_actor values (?, ?, ?, ?, ?)
    on conflict (name, key, shard) do update set due = excluded.due, value = excluded.value`;
  for (const { key, value, dueAt } of writes) {
    if (value !== undefined) sql.run(upsert, group, key, shard, dueAt ?? null, value);
    else sql.run('delete from quorate_actor where name = ? and key = ? and shard = ?', group, key, shard);
  }
  return true;
}

export const sqliteActors = (database: Database): ActorStore => ({
  claim: (group, fences) =>
    database.write((sql) =>
      fences.map(({ shard, generation }) => {
        const stored = shardOf(sql, group, shard)?.generation ?? 0;
        if (stored < generation)
          sql.run('replace into quorate_actor_shard values (?, ?, ?, 0)', group, shard, generation);
        return stored <= generation;
      }),
    ),

  load(group, rows) {
    const text = 'select value from quorate_actor where name = ? and key = ? and shard = ?';
    return database.run((sql) =>
      rows.map(({ key, shard }) => sql.get<{ value: string }>(text, group, key, shard)?.value),
    );
  },

  commit: (group, commits) => database.write((sql) => commits.map((each) => commit(sql, group, each))),

  due(group, shards, until, limit, from = Number.MIN_SAFE_INTEGER) {
    const text = `select shard, key, due as dueAt from quorate_actor
      where name = ? and shard = ? and due between ? and ? order by due limit ?`;
    return database.run((sql) =>
      shards.flatMap((shard) => sql.all<DueActorRow>(text, group, shard, from, until, limit)),
    );
  },

  async keys(group, { prefix, cursor = '', limit }) {
    const text = `select key from quorate_actor where name = ? and key > ? and ${startsWith('key')} order by key limit ?`;
    const from = cursor > prefix ? cursor : prefix;
    const rows = await database.run((sql) => sql.all<{ key: string }>(text, group, cursor, from, prefix, limit));
    const keys = rows.map(({ key }) => key);
    return { keys, next: keys.length < limit ? undefined : keys.at(-1) };
  },
});
