/** Adds a check to any of Quorate's writes, so that the server itself rejects it outside a transaction. */
import { indexOfTopLevel } from '../../sql/top-level-words.ts';
import { either } from '../expressions.ts';

/** An expression for `writeWithin`. Outside a transaction it overflows, which is an error in every `sql_mode`. */
export const ZERO_IF_WITHIN: string = `(~0 + (${either('@@autocommit > @@in_transaction', 'row_count() < 0')})) = 0`;

const CONDITION = `(${ZERO_IF_WITHIN}) = 0`;

type Statement = readonly [sql: string, values: readonly unknown[]];

/** Other statements begin with `select`, `show` or `do`, perhaps after a comment that only MariaDB reads. */
export const isWrite = (sql: string): boolean => /^(?:\/\*.*?\*\/\s*)*(?:insert|update|delete)\b/s.test(sql);

/** Returns the statement with `ZERO_IF_WITHIN` in a place that is evaluated before any row is changed. */
export function guardedWrite(sql: string, values: readonly unknown[]): Statement {
  const start = indexOfTopLevel(sql, 'insert', 'update', 'delete') ?? 0;
  const isInsert = sql.startsWith('insert', start);
  if (isInsert && indexOfTopLevel(sql, 'select') === undefined) return [sql, withGuardedFirst(values)];
  const where = indexOfTopLevel(sql, 'where');
  if (where !== undefined) return [`${sql.slice(0, where)}where ${CONDITION} and${sql.slice(where + 5)}`, values];
  const duplicate = indexOfTopLevel(sql, 'duplicate');
  const end = indexOfTopLevel(sql, 'order', 'limit') ?? (duplicate && sql.lastIndexOf('on ', duplicate)) ?? sql.length;
  return [`${sql.slice(0, end)} where ${CONDITION} ${sql.slice(end)}`, values];
}

/** An insert of values has no condition, so its first value becomes one. That is a name or a number. */
function withGuardedFirst([first, ...others]: readonly unknown[]): unknown[] {
  if (Array.isArray(first)) return [withGuardedFirst(first), ...others];
  const literal = typeof first === 'number' ? first : `x'${Buffer.from(first as Uint8Array).toString('hex')}'`;
  return [{ toSqlString: () => `if(${CONDITION}, ${literal}, null)` }, ...others];
}
