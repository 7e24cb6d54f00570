export type { MysqlCallbackClient, MysqlClient, MysqlPool, MysqlPromiseClient } from './client.ts';
export { MysqlBackend, type MysqlOptions, mysql } from './mysql.ts';
