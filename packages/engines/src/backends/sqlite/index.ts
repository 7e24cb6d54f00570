export type { SqliteDatabase, SqliteStatement } from './driver/connection.ts';
export { SqliteBackend, type SqliteOptions, sqlite } from './sqlite.ts';
