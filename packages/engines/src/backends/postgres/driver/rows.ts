/** Reads and writes values in the same way, whatever parsers and transforms the application has configured. */
import { EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { ORM_ADVICE } from '../../sql/foreign-clients.ts';

type Row = Readonly<Record<string, unknown>>;

interface Field {
  readonly name: string;
  readonly dataTypeID: number;
}

const BOOLEAN_OID = 16;

export function rowsOfPgResult(result: unknown): readonly Row[] {
  // A text with several statements has an array of results.
  if (Array.isArray(result) && result.every((each) => Array.isArray(each?.rows))) return [];
  const { rows, fields = [] } = (result ?? {}) as { rows?: Record<string, unknown>[]; fields?: readonly Field[] };
  if (!Array.isArray(rows))
    throw invalid(
      `the client's results do not have the format of pg or postgres.js: check that it is a PostgreSQL client${ORM_ADVICE}`,
    );
  // The client may be configured to leave booleans as text.
  for (const { name, dataTypeID } of fields)
    if (dataTypeID === BOOLEAN_OID)
      for (const row of rows) if (typeof row[name] === 'string') row[name] = row[name] === 't';
  return withOriginalNames(rows);
}

/** Undoes the renaming of columns such as `left_ms` by `postgres.camel`, pg-camelcase and the like. */
export function withOriginalNames(rows: readonly Row[]): readonly Row[] {
  const names = Object.keys(rows[0] ?? {});
  if (!names.some((name) => /[A-Z-]/.test(name))) return rows;
  const originals = names.map((name) =>
    name
      .replaceAll('-', '_')
      .replace(/(?<=[a-z\d])[A-Z]/g, '_$&')
      .toLowerCase(),
  );
  return rows.map((row) => Object.fromEntries(names.map((name, i) => [originals[i], row[name]])));
}

/** postgres.js can be configured to return `undefined` for null. */
export const isNull = (value: unknown): boolean => value === null || value === undefined;

/** Encodes bytes for `decode($1::text, 'hex')`. Clients disagree on binary parameters, and some would corrupt them. */
export const hexOf = (value: Uint8Array): string => value.toHex();

/** Converts a `bytea` column, which the client may be configured to leave as text. */
export function bytesOf(value: unknown): Uint8Array {
  // Under jsdom, a Buffer is not an instance of the global `Uint8Array`.
  if (ArrayBuffer.isView(value)) return new Uint8Array(value as Uint8Array);
  if (typeof value === 'string' && /^\\x(?:[0-9a-f]{2})*$/.test(value)) return Uint8Array.fromHex(value.slice(2));
  throw invalid(
    `client must return bytea as bytes, not ${shown(value)}: remove its binary option and any custom parser for that type`,
  );
}

/** Checks the result of `commit`. Committing a failed transaction is not an error: only the command tag shows it. */
export function expectCommitted(result: unknown): void {
  if (Object(result).command !== 'ROLLBACK') return;
  throw new EngineError('refused', 'PostgreSQL: a statement has failed, so the transaction was rolled back');
}
