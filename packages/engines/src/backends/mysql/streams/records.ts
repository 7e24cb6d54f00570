/** Conditional writes of a stream's records. The writes of one set and kind share their statements. */
import type { StreamWrite } from '../../../ports/stream-store.ts';
import type { Query } from '../client.ts';
import { ALL, BY_KEY, bytes, INSERT, withoutSafeUpdates } from '../expressions.ts';
import { inStatements } from '../statement-size.ts';

const IN_SET = 'stream = ? and name = ?';
const ROW_BYTES = 1300;

export async function swapRecords(
  query: Query,
  table: string,
  stream: string,
  writes: readonly StreamWrite[],
): Promise<boolean[]> {
  const alike = new Map<string, StreamWrite[]>();
  for (const write of writes) {
    const kind = `${write.expected === 0} ${write.value === undefined} ${write.set}`;
    if (!alike.get(kind)?.push(write)) alike.set(kind, [write]);
  }
  const applied = new Set<StreamWrite>();
  for (const all of alike.values())
    for (const part of inStatements(all, ({ value = '' }) => ROW_BYTES + value.length))
      for (const write of await swapAlike(query, table, stream, part)) applied.add(write);
  return writes.map((write) => applied.has(write));
}

/** Returns the writes that were applied. */
async function swapAlike(
  query: Query,
  table: string,
  stream: string,
  writes: readonly StreamWrite[],
): Promise<readonly StreamWrite[]> {
  const key = [bytes(stream), bytes(writes[0]!.set)];
  const deletes = writes[0]!.value === undefined;
  const storedVersions = async (): Promise<Map<number, number>> => {
    const sql = `select slot, version from ${table} ${BY_KEY} where ${IN_SET} and slot in (?) ${ALL}`;
    const { rows } = await query(sql, [...key, writes.map(({ slot }) => slot)]);
    return new Map(rows.map(({ slot, version }) => [Number(slot), Number(version)]));
  };
  let tried = writes;
  let count: number;
  if (writes[0]!.expected === 0) {
    // An insert would wait for a transaction that has changed the row.
    const existing = await storedVersions();
    tried = writes.filter(({ slot }) => !existing.has(slot)).sort((a, b) => a.slot - b.slot);
    if (deletes || tried.length === 0) return tried;
    const rows = tried.map(({ slot, version, value }) => [...key, slot, version, bytes(value!)]);
    ({ count } = await query(`${INSERT} ignore into ${table} (stream, name, slot, version, value) values ?`, [rows]));
  } else {
    const locked = `(select slot as picked_slot from ${table} ${BY_KEY} where ${IN_SET} and (${writes.map(() => 'slot = ? and version = ?').join(' or ')})
limit ${writes.length} for update skip locked) picked straight_join ${table} ${BY_KEY} on ${IN_SET} and slot = picked_slot`;
    const bySlot = `case slot ${'when ? then ? '.repeat(writes.length)}end`;
    const values = [...key, ...writes.flatMap(({ slot, expected }) => [slot, expected]), ...key];
    const changes = deletes
      ? []
      : [
          ...writes.flatMap(({ slot, version }) => [slot, version]),
          ...writes.flatMap(({ slot, value }) => [slot, bytes(value!)]),
        ];
    const sql = deletes
      ? `delete ${table} from ${locked}`
      : `update ${locked} set version = ${bySlot}, value = ${bySlot}`;
    ({ count } = await query(withoutSafeUpdates(sql), [...values, ...changes]));
  }
  if (count === 0) return [];
  if (count === tried.length) return tried;
  // A write that another has already replaced counts as a conflict, after which its caller loads the record.
  const stored = await storedVersions();
  return tried.filter(({ slot, version }) => stored.get(slot) === (deletes ? undefined : version));
}
