/** The samples that the integration tier has no time for. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { MysqlServer, mysqlPrograms } from '../servers/mysql-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';
import { expectToOpen, isolatedNode, unpack } from './samples.fixture.ts';

const RELEASES = ['07bd7404', 'e23f4470', 'd15eb16a'];
const SLOTS = 16_384;

const redis = redisPrograms().at(-1);
const mariadb = mysqlPrograms().find(({ name }) => name === 'MariaDB');

test.each([...RELEASES, '783f2e9e'])('a backup of a cluster of %s is restored whole', (release) => {
  const directory = unpack(`${release}/backup`);
  return expectToOpen({ program: `${release}/main`, part: 'backup', directory, node: isolatedNode() });
});

describe.skipIf(mariadb === undefined)('MariaDB', () => {
  test.each(RELEASES)('a dump of %s opens whole', async (release) => {
    const directory = unpack(`${release}/mariadb`);
    const server = await MysqlServer.start(mariadb!);
    onTestFinished(() => server.stop());
    const serverUrl = `mysql://root@${server.host}:${server.port}`;
    await expectToOpen({ program: `${release}/main`, part: 'mariadb', directory, serverUrl });
  });
});

describe.skipIf(redis === undefined)('Redis Cluster', () => {
  test.each(RELEASES.slice(1))('a dump of %s opens whole', async (release) => {
    const directory = unpack(`${release}/sharded`);
    const busPort = String((await freePorts(1))[0]);
    const cluster = ['--cluster-enabled', 'yes', '--cluster-port', busPort, '--cluster-announce-ip', '127.0.0.1'];
    const server = await RedisServer.start(redis!, '--dir', directory, '--appendonly', 'no', ...cluster);
    onTestFinished(() => server.stop());
    await server.ask('config', 'set', 'appendonly', 'yes');
    // A node that has loaded a dump already owns the slots of its keys.
    await server.ask('cluster', 'addslotsrange', ...unownedRanges(await server.ask('cluster', 'nodes')));
    await expect.poll(() => server.ask('cluster', 'info'), { timeout: 20_000 }).toContain('cluster_state:ok');
    const serverUrl = `redis://${server.host}:${server.port}`;
    await expectToOpen({ program: `${release}/main`, part: 'redis', directory, serverUrl });
  });
});

/** The first and the last slot of each range that the reply to `cluster nodes` lacks. */
function unownedRanges(nodes: string): string[] {
  const owned = nodes.split(' connected ')[1]!.trim().split(' ');
  const bounds = [-1, ...owned.flatMap((range) => [range.split('-')[0], range.split('-').at(-1)].map(Number)), SLOTS];
  return bounds.flatMap((last, at) =>
    at % 2 === 0 && last + 1 < bounds[at + 1]! ? [`${last + 1}`, `${bounds[at + 1]! - 1}`] : [],
  );
}
