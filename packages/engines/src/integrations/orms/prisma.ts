/** The transactions of Prisma 7 and of Prisma 8, whose interfaces have nothing in common. */
import { indexOfTopLevel } from '../../backends/sql/top-level-words.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { adapt, type OrmTransaction, type Rows, rowsOf, splitAtPlaceholders } from './adapter.ts';

/** The argument of the callback of `$transaction()` in Prisma 7. */
interface Prisma7Transaction {
  $queryRawUnsafe(text: string, ...values: never[]): PromiseLike<unknown>;
}

/** The argument of the callback of `transaction()` in Prisma 8. */
interface Prisma8Transaction {
  readonly raw: { readonly sql: unknown };
  query(plan: never): AsyncIterable<unknown>;
  execute(plan: never): PromiseLike<unknown>;
}

type RawSql = (
  strings: readonly string[],
  ...values: string[]
) => Record<'returnsRow' | 'affectedCount', (columns?: object) => { build(): never }>;

/**
 * Adapts a transaction of Prisma on PostgreSQL: the argument of the callback of `transaction()`, or in Prisma 7 of
 * `$transaction()`.
 *
 * @example
 * await db.transaction((t) => emails.add(email, { tx: fromPrisma(t) }));
 */
export function fromPrisma(transaction: Prisma7Transaction | Prisma8Transaction): OrmTransaction {
  const { $queryRawUnsafe, $disconnect, invalidated } = Object(transaction);
  const isVersion7 = $queryRawUnsafe !== undefined;
  return adapt(
    transaction,
    isVersion7 ? $disconnect === undefined : typeof invalidated === 'boolean',
    'fromPrisma() needs the argument of the callback of transaction(), or in Prisma 7 of $transaction()',
    () => ({
      send: (text, values) =>
        isVersion7
          ? (transaction as Prisma7Transaction).$queryRawUnsafe(text, ...(values as never[])).then(rowsOf)
          : sendWithVersion8(transaction as Prisma8Transaction, text, values),
      hasEnded: () => !isVersion7 && Object(transaction).invalidated,
      mysqlConnection() {
        throw invalid('fromPrisma() works only on PostgreSQL: on MySQL, tx must be a connection of mysql2');
      },
    }),
  );
}

async function sendWithVersion8(transaction: Prisma8Transaction, text: string, values: unknown[]): Promise<Rows> {
  const asJson = withJsonRows(text);
  const [strings, parameters] = [[''], [] as string[]];
  for (const part of splitAtPlaceholders(asJson ?? text)) {
    // Prisma leaves only the type of a string to the server, and has no parameter for null.
    if (typeof part === 'string' || values[part] == null)
      strings.push(strings.pop() + (typeof part === 'string' ? part : 'null'));
    else {
      parameters.push(String(values[part]));
      strings.push('');
    }
  }
  const statement = (transaction.raw.sql as RawSql)(strings, ...parameters);
  if (asJson === undefined) {
    await transaction.execute(statement.affectedCount().build());
    return [];
  }
  const plan = statement.returnsRow({ json: 'pg/text@1' }).build();
  return Array.fromAsync(transaction.query(plan), (row) => JSON.parse(Object(row).json, keepLargeIntegers));
}

/**
 * Makes a statement return each row as one JSON text, because Prisma 8 must be told the name and type of every column.
 * Returns undefined if the statement has no rows.
 */
function withJsonRows(text: string): string | undefined {
  const start = indexOfTopLevel(text, 'select', 'insert', 'update', 'delete');
  if (start === undefined) return undefined;
  if (!text.startsWith('select', start) && indexOfTopLevel(text, 'returning') === undefined) return undefined;
  // Clauses that write must stay at the top level.
  const head = `${text.slice(0, start)}${indexOfTopLevel(text.slice(0, start), 'with') === undefined ? 'with' : ','}`;
  return `${head} result_row as (${text.slice(start)}\n) select to_json(result_row)::text as json from result_row`;
}

/** `pg` returns a `bigint` as text too. */
const keepLargeIntegers = (_key: string, value: unknown, context?: { readonly source?: string }): unknown =>
  Number.isInteger(value) && !Number.isSafeInteger(value) ? context?.source : value;
