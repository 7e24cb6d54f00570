export type { PgClient, PgPool, PostgresClient, PostgresJsClient, PostgresJsPool } from './client.ts';
export type { PgliteClient, PgliteDatabase } from './driver/pglite.ts';
export type { PgSubscriber, PostgresJsSubscriber, PostgresSubscriber } from './leases/subscriber.ts';
export { PostgresBackend, type PostgresOptions, postgres } from './postgres.ts';
