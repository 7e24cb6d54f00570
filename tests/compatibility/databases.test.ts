import { afterAll, beforeAll, describe, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';
import { expectToOpen, unpack } from './samples.fixture.ts';

const RELEASES = [
  { release: '16e9a716', program: '16e9a716/servers' },
  { release: '1d324d70', program: '1d324d70/main' },
  { release: '07bd7404', program: '07bd7404/main' },
  { release: 'e23f4470', program: 'e23f4470/main' },
  { release: 'd15eb16a', program: 'd15eb16a/main' },
];

/** Its samples have only contexts, triggers and event waits, which every backend stores alike. */
const WITH_EVENTS = { release: '783f2e9e', program: '783f2e9e/main' };

const postgres = postgresPrograms();
const redis = redisPrograms().at(-1);

describe.skipIf(postgres === undefined)('PostgreSQL', () => {
  let server: PostgresServer;
  let serverUrl: string;
  beforeAll(async () => {
    server = await PostgresServer.start(postgres!);
    serverUrl = `postgres://postgres@${server.host}:${server.port}`;
  });
  afterAll(() => server.stop());

  test.each(RELEASES)('a dump of $release opens whole', ({ release, program }) =>
    expectToOpen({ program, part: 'postgres', directory: unpack(`${release}/postgres`), serverUrl }),
  );

  test('a key-value backup of 1d324d70 is restored whole', () =>
    expectToOpen({ program: '1d324d70/main', part: 'backup', directory: unpack('1d324d70/cluster'), serverUrl }));
});

describe.skipIf(redis === undefined)('Redis', () => {
  test.each([...RELEASES, WITH_EVENTS])('a dump of $release opens whole', async ({ release, program }) => {
    const directory = unpack(`${release}/redis`);
    // Redis ignores a dump if it starts with an append-only file.
    const server = await RedisServer.start(redis!, '--dir', directory, '--appendonly', 'no');
    onTestFinished(() => server.stop());
    await server.ask('config', 'set', 'appendonly', 'yes');
    await expectToOpen({ program, part: 'redis', directory, serverUrl: `redis://${server.host}:${server.port}` });
  });
});

describe('SQLite', () => {
  test.each([...RELEASES.slice(2), WITH_EVENTS])('a file of $release opens whole', ({ release, program }) =>
    expectToOpen({ program, part: 'sqlite', directory: unpack(`${release}/sqlite`) }),
  );
});
