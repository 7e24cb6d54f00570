import { describe } from 'vitest';
import { describeMatrix } from '../contract/matrix/matrix.fixture.ts';
import { mysqlOrSkipped } from '../servers/installed.fixture.ts';
import { postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { redisPrograms } from '../servers/redis-server.fixture.ts';
import { onMysql, onPostgres, onRedis } from './contract/contract-servers.fixture.ts';

const [postgres, [mysql], [redis]] = [postgresPrograms(), mysqlOrSkipped(), redisPrograms()];

describe.skipIf(postgres === undefined)('PostgreSQL', () => describeMatrix(onPostgres(postgres!)()));
if (mysql !== undefined) describe('MySQL', () => describeMatrix(onMysql(mysql)));
describe.skipIf(redis === undefined)('Redis', () => describeMatrix(onRedis(redis!)));
