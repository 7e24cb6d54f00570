import { describe } from 'vitest';
import { describeContract } from '../../contract/contract.fixture.ts';
import { onMysql, onPostgres, onRedis } from './contract-servers.fixture.ts';
import { mysqlOrSkipped } from './installed.fixture.ts';
import { postgresPrograms } from './postgres-server.fixture.ts';
import { redisPrograms } from './redis-server.fixture.ts';

const [postgres, [mysql], [redis]] = [postgresPrograms(), mysqlOrSkipped(), redisPrograms()];

describe.skipIf(postgres === undefined)('PostgreSQL', () => describeContract(onPostgres(postgres!)()));
if (mysql !== undefined) describe('MySQL', () => describeContract(onMysql(mysql)));
describe.skipIf(redis === undefined)('Redis', () => describeContract(onRedis(redis!)));
