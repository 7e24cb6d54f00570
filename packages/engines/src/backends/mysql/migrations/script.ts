/** Turns the migrations into the SQL of `shared.migration`. */
import { stepsOf, versionRows } from '../../sql/migrations.ts';
import { NUMBERS, withoutTimeout } from '../expressions.ts';
import { CLAIMS, quoteIdentifier, type Tables, tablesIn } from '../schema.ts';
import { migrationsFor } from './list.ts';

export const createDatabase = (database: string): string =>
  `create database if not exists ${quoteIdentifier(database)}`;

export const recordVersions = (tables: Tables): string =>
  `insert ignore into ${tables.migration} (version, oldest_writer) values ${versionRows(migrationsFor(tables))}`;

export const fillClaims = ({ claim }: Tables, insert: 'insert' | 'insert ignore'): string =>
  `${insert} into ${claim} (place) select i from ${NUMBERS}`;

/** Returns statements that bring any earlier schema, or none, up to date. They can be rerun. */
export function migrationScript(database: string | undefined): string {
  const tables = tablesIn(database);
  const statements = [
    ...(database === undefined ? [] : [createDatabase(database)]),
    ...stepsOf(migrationsFor(tables)).flatMap(({ sql, script }) => script ?? withoutTimeout(sql)),
    recordVersions(tables),
    // `insert ignore` locks the rows that exist, which `once()` would mistake for keys in progress.
    `select count(*) into @quorate_claims from ${tables.claim}`,
    `${fillClaims(tables, 'insert ignore')} where ifnull(@quorate_claims, 0) < ${CLAIMS}`,
  ];
  return statements.map((statement) => `${statement};\n`).join('');
}
