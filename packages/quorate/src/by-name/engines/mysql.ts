export {
  type MysqlCallbackClient,
  type MysqlClient,
  type MysqlOptions,
  type MysqlPool,
  type MysqlPromiseClient,
  mysql,
} from '@quorate/engines/mysql';
