export {
  type PgClient,
  type PgliteClient,
  type PgliteDatabase,
  type PgPool,
  type PgSubscriber,
  type PostgresClient,
  type PostgresJsClient,
  type PostgresJsPool,
  type PostgresJsSubscriber,
  type PostgresOptions,
  type PostgresSubscriber,
  postgres,
} from '@quorate/engines/postgres';
