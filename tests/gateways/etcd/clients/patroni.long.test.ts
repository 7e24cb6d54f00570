/** Runs Patroni with two PostgreSQL servers, storing its state in a three-node Quorate cluster. */
import { describe, expect, test } from 'vitest';
import { program } from '../../../servers/own-server.fixture.ts';
import { postgresPrograms } from '../../../servers/postgres-server.fixture.ts';
import { QuorateEtcd } from '../quorate-etcd.fixture.ts';
import { PatroniPair } from './patroni.fixture.ts';

const programs = postgresPrograms();
const isInstalled = programs !== undefined && program('patroni') !== undefined;
if (!isInstalled) console.warn('skipped: patroni or PostgreSQL is not installed');

const MINUTE_MS = 60_000;
const USER = { username: 'patroni', password: 'of patroni' };
const b64 = (text: string): string => Buffer.from(text).toString('base64');

/** Enables authentication, with a user for Patroni that may access only Patroni's keys. */
async function protect(cluster: QuorateEtcd): Promise<void> {
  const { username, password } = USER;
  const perm = { permType: 'READWRITE', key: b64('/service/'), range_end: b64('/service0') };
  await cluster.ask('auth/user/add', { name: 'root', password: 'of root' });
  await cluster.ask('auth/user/grant', { user: 'root', role: 'root' });
  await cluster.ask('auth/role/add', { name: 'postgres' });
  await cluster.ask('auth/role/grant', { name: 'postgres', perm });
  await cluster.ask('auth/user/add', { name: username, password });
  await cluster.ask('auth/user/grant', { user: username, role: 'postgres' });
  await cluster.ask('auth/enable');
}

describe.skipIf(!isInstalled)('Patroni', () => {
  test.concurrent.each([
    ['without users', undefined],
    ['with authentication', USER],
  ])(
    '%s: bootstraps the pair, switches over, and fails over when the leader is killed',
    async (_name, user) => {
      const cluster = await QuorateEtcd.start({ nodes: 3 });
      if (user !== undefined) await protect(cluster);
      const hosts = cluster.urls.map((url) => new URL(url).host);
      const pair = await PatroniPair.start({ programs: programs!, hosts, ...(user && { user }) });
      try {
        const first = await pair.whole();
        const second = first === 'p0' ? 'p1' : 'p0';
        await pair.query(first, 'create table orders (id int)');
        await pair.query(first, 'insert into orders values (1)');
        await pair.switchover(first, second);
        expect(await pair.whole()).toBe(second);
        await pair.query(second, 'insert into orders values (2)');
        await pair.whole();
        await pair.kill(second);
        expect(await pair.leader((leader) => leader !== second)).toBe(first);
        await pair.query(first, 'insert into orders values (3)');
        expect(await pair.query(first, 'select id from orders order by id')).toEqual([{ id: 1 }, { id: 2 }, { id: 3 }]);
      } finally {
        await pair.stop();
        await cluster.stop();
      }
    },
    15 * MINUTE_MS,
  );
});
