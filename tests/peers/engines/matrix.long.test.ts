import { describe } from 'vitest';
import { describeMatrix } from '../../contract/matrix/matrix.fixture.ts';
import { onMysql, onPostgres, onRedis } from './contract-servers.fixture.ts';
import { mysqlPrograms } from './mysql-server.fixture.ts';
import { postgresPrograms } from './postgres-server.fixture.ts';
import { redisPrograms } from './redis-server.fixture.ts';

const [postgres, [mysql], [redis]] = [postgresPrograms(), mysqlPrograms(), redisPrograms()];

describe.skipIf(postgres === undefined)('PostgreSQL', () => describeMatrix(onPostgres(postgres!)()));
describe.skipIf(mysql === undefined)('MySQL', () => mysql && describeMatrix(onMysql(mysql)));
describe.skipIf(redis === undefined)('Redis', () => describeMatrix(onRedis(redis!)));
