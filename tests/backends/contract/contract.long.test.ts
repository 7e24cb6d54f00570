import { describe } from 'vitest';
import { describeContract } from '../../contract/contract.fixture.ts';
import { mysqlOrSkipped } from '../../servers/installed.fixture.ts';
import { postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { redisPrograms } from '../../servers/redis-server.fixture.ts';
import { onMysql, onPostgres, onRedis } from './contract-servers.fixture.ts';

const [postgres, [mysql], [redis]] = [postgresPrograms(), mysqlOrSkipped(), redisPrograms()];

describe.skipIf(postgres === undefined)('PostgreSQL', () => describeContract(onPostgres(postgres!)()));
if (mysql !== undefined) describe('MySQL', () => describeContract(onMysql(mysql)));
describe.skipIf(redis === undefined)('Redis', () => describeContract(onRedis(redis!)));
