export type { MysqlCallbackClient, MysqlClient, MysqlPool, MysqlPromiseClient } from './client.ts';
export { MysqlEngine } from './deprecated.ts';
export { MysqlBackend, type MysqlOptions, mysql } from './mysql.ts';
