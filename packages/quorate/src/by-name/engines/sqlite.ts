export { type SqliteDatabase, type SqliteOptions, type SqliteStatement, sqlite } from '@quorate/engines/sqlite';
