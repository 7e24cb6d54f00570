import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import { mysql } from '@quorate/engines/mysql';
import { postgres } from '@quorate/engines/postgres';
import { redis } from '@quorate/engines/redis';
import { Cluster, Redis } from 'ioredis';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Ended, quorate } from '../../chaos/quorate-command.ts';
import { mysqlOrSkipped } from '../../servers/installed.fixture.ts';
import { MysqlServer } from '../../servers/mysql-server.fixture.ts';
import { PgBouncer, pgbouncerProgram } from '../../servers/pgbouncer.fixture.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisCluster } from '../../servers/redis-cluster.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';
import { applicationWith } from './application.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

const objects = ({ out }: Ended): unknown[] =>
  out
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as unknown);

describe.skipIf(programs === undefined)('the database commands on PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  let url: string;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    url = `postgres://postgres:hush@${server.host}:${server.port}/postgres`;
    pool = new pg.Pool({ connectionString: url });
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });
  const ask = (...args: string[]): Promise<Ended> => quorate(args, { environment: { QUORATE_ENGINE: url } });

  test('report missing tables without creating them', async () => {
    const { status, out, err } = await ask('locks');
    expect([status, out]).toEqual([1, '']);
    expect(err).toContain('check the database in the URL');
    expect(err).not.toContain('hush');
    const { rows } = await pool.query("select from pg_class where relname like 'quorate%'");
    expect(rows).toEqual([]);
  });

  test('restore a key-value backup where no application has created the tables', async () => {
    const backup = fileURLToPath(new URL('../../../packages/cli/src/commands/kv/testdata/v1.backup', import.meta.url));
    await pool.query('create schema restored');
    expect(await ask('kv', 'restore', backup, '--schema', 'restored')).toMatchObject({ status: 0, err: '' });
    expect((await ask('kv', 'get', 'accounts/ann', '--schema', 'restored')).out).toContain('100');
  });

  test('list streams, print their events, and move or continue a group', async () => {
    const shared = postgres(pool, { schema: 'logs', onWarning() {} });
    await shared.prepare();
    const orders = shared.stream<number>('orders');
    await orders.append([1, 2, 3].map((body) => ({ key: 'ann\u001b', body })));
    orders.consume('mail', () => Promise.reject(new Error('no mail')), { attemptsMax: 1 });
    await expect.poll(() => orders.groups(), { timeout: 20_000 }).toMatchObject([{ stopped: 1 }]);
    await shared.close();
    const run = (...args: string[]): Promise<Ended> => ask('streams', ...args, '--prefix', 'logs');
    const [list, groups, tail, mistyped] = await Promise.all([
      run('list'),
      run('groups', 'orders'),
      run('tail', 'orders', '--limit', '2'),
      run('seek', 'orders', 'male', 'latest'),
    ]);
    expect(list.out).toMatch(/orders +16 +3 +3 +1 +3 +1/);
    expect(groups.out).toMatch(/mail +0 +3 +\d+ +no +1 +no mail/);
    expect(tail.out).toMatch(/^2 +\S+ +ann[ -~]+ 2\n3 .* 3\n$/);
    expect(mistyped).toMatchObject({ status: 1, err: expect.stringContaining('has no group male') });
    expect((await run('blocked', 'orders', 'mail')).out).toMatch(/stopped +1 +ann\S+ +1 +no mail/);
    expect((await run('tail', 'orders', '--key', 'ann\u001b', '--limit', '1')).out).toMatch(/^3 .* 3\n$/);
    expect(await run('skip', 'orders', 'mail', '--position', '2')).toMatchObject({ status: 1 });
    expect(objects(await run('skip', 'orders', 'mail', '--position', '1', '--json'))).toMatchObject([{ count: 1 }]);
    expect(objects(await run('seek', 'orders', 'mail', '3', '--json'))).toMatchObject([{ position: 2, lag: 1 }]);
    expect(await run('pause', 'orders', 'mail')).toMatchObject({ status: 0 });
    expect(objects(await run('groups', 'orders', '--json'))).toMatchObject([{ paused: true }]);
    expect(await run('delete', 'orders')).toMatchObject({ status: 0 });
    expect(objects(await run('list', '--json'))).toEqual([]);
  });

  test('list and clear the key of an interrupted request', async () => {
    const shared = postgres(pool, { schema: 'requests' });
    await shared.prepare();
    await shared.once('sample', () => 'interrupted');
    await pool.query(`update requests.quorate_record set key = 'once/request [7,"5f0c"]' where key = 'once/sample'`);
    const run = (...args: string[]): Promise<Ended> => ask('idempotency', ...args, '--prefix', 'requests');
    expect((await run('5f0c')).out).toMatch(/5f0c +7/);
    expect(await run('clear', '5f0c')).toMatchObject({ status: 1, err: expect.stringContaining('--sender') });
    expect(await run('clear', '5f0c', '--sender', '7')).toMatchObject({ status: 0 });
    expect(await shared.backend.records.list('once/')).toEqual([]);
  });

  test('respect a short and a long --timeout when tables are locked', async () => {
    await postgres(pool, { schema: 'locked' }).prepare();
    const all = (seconds: string): Promise<Ended[]> =>
      Promise.all(
        ['locks', 'cron', 'outbox', 'sagas'].map((name) => ask(name, '--prefix', 'locked', '--timeout', seconds)),
      );
    const client = await pool.connect();
    await client.query('begin; lock locked.quorate_lease, locked.quorate_record, locked.quorate_outbox');
    const [patient, hasty] = [all('100'), await all('2')];
    await client.query('select pg_sleep(4); commit');
    client.release();
    expect(hasty).toMatchObject(Array(4).fill({ status: 1, err: expect.stringContaining('no answer within 2 s') }));
    expect(await patient).toMatchObject(Array(4).fill({ status: 0 }));
  });

  test.each(['pg', 'postgres'])('leave no session waiting for a table lock, with %s', async (name) => {
    await postgres(pool, { schema: 'locked' }).prepare();
    const [cwd, client] = [await applicationWith(name), await pool.connect()];
    const { rows } = await client.query("select tablename from pg_tables where schemaname = 'locked'");
    const tables = rows.map(({ tablename }) => tablename).filter((table) => table !== 'quorate_migration');
    await client.query(`begin; lock ${tables.map((table) => `locked.${table}`).join(', ')}`);
    try {
      const flags = ['--prefix', 'locked', '--timeout', '2', '--engine', url];
      const timesOut = async (command: string) => {
        const ended = await quorate([...command.split(' '), ...flags], { cwd });
        // Listing actors takes many requests, so the timeout applies to each of them.
        const message = command.startsWith('actors') ? /no response within 2100 ms/ : /longer --timeout\n$/;
        expect(ended, command).toMatchObject({ status: 1, err: expect.stringMatching(message) });
      };
      await Promise.all(['sagas x', 'locks', 'cron', 'outbox'].map(timesOut));
      await Promise.all(['queues', 'queues x', 'streams list', 'actors list x'].map(timesOut));
      const waiting = async () =>
        (await pool.query("select query from pg_stat_activity where wait_event_type = 'Lock'")).rows;
      await expect.poll(waiting, { timeout: 10_000 }).toEqual([]);
    } finally {
      client.release(true);
    }
  });

  test('respect a lock_timeout set for the session', async () => {
    await postgres(pool, { schema: 'locked' }).prepare();
    const client = await pool.connect();
    await client.query('begin; lock locked.quorate_lease');
    const address = `${url}?lock_timeout=100`;
    const ended = await ask('locks', '--prefix', 'locked', '--timeout', '600', '--engine', address);
    client.release(true);
    expect(ended).toMatchObject({ status: 1, err: expect.stringContaining('lock timeout') });
  });

  test('exit after printing even if the server never closes the connection', async () => {
    await postgres(pool, { schema: 'parting' }).prepare();
    const sockets: Socket[] = [];
    const link = createServer({ allowHalfOpen: true }, (near) => {
      const far = connect(server.port, server.host);
      for (const each of [near, far]) sockets.push(each.on('error', () => {}));
      near.pipe(far).pipe(near, { end: false });
    });
    await new Promise<void>((resolve) => link.listen(0, '127.0.0.1', resolve));
    const address = `postgres://postgres@127.0.0.1:${(link.address() as AddressInfo).port}/postgres`;
    const ended = await ask('locks', '--prefix', 'parting', '--engine', address);
    for (const each of sockets) each.destroy();
    link.close();
    expect(ended).toMatchObject({ status: 0, err: '' });
  });

  test.skipIf(pgbouncerProgram() === undefined).each(['postgres'])(
    'list many sagas through PgBouncer, with %s',
    async (name) => {
      const shared = postgres(pool, { schema: `of ${name}` });
      await shared.prepare();
      const sagas = shared.sagas('x', [
        { name: 'pay', run: () => {} },
        { name: 'send', run: () => Promise.reject(new Error('no stamps')), attemptsMax: 1 },
      ]);
      await Promise.all(Array.from({ length: 100 }, (_, i) => sagas.run(String(i), {})));
      await shared.close();
      const [cwd, pooler] = [await applicationWith(name), await PgBouncer.start(pgbouncerProgram()!, server)];
      const address = `postgres://postgres@127.0.0.1:${pooler.port}/postgres`;
      const ended = await quorate(['sagas', '--json', '--prefix', `of ${name}`, '--engine', address], { cwd });
      await pooler.stop();
      expect([ended.err, objects(ended).length]).toEqual(['', 100]);
    },
  );

  test('locks --lost lists a lock that was lost while in use', async () => {
    const shared = postgres(pool, { schema: 'losing', onWarning() {} });
    await shared.prepare();
    await shared.lock('stock', { ttlMs: 1000 }).run(async ({ signal }) => {
      await pool.query('delete from losing.quorate_lease');
      if (!signal.aborted) await once(signal, 'abort');
    });
    await shared.close();
    const lost = (...args: string[]) => ask('locks', '--lost', '--prefix', 'losing', ...args);
    expect((await lost()).out).toMatch(/^NAME +LOSSES +LAST LOST\nstock +1 +\d{4}-\S+Z\n$/);
    expect(objects(await lost('other', '--json'))).toEqual([]);
  });

  test('print values of any type, and those that need a codec as encoded', async () => {
    for (const options of [{}, { codec: { encode: btoa, decode: atob } }]) {
      await using shared = postgres(pool, { ...options, schema: 'typed' });
      await shared.prepare();
      await shared.stream('typed').append([{ key: 'k', body: { total: 7n } }]);
    }
    const events = objects(await ask('streams', 'tail', 'typed', '--json', '--prefix', 'typed'));
    expect(events).toMatchObject([{ body: { total: '7' } }, { body: '[encoded]' }]);
  });

  test('send a signal in plain text to a run with a codec only with --unencoded', async () => {
    await using shared = postgres(pool, { codec: { encode: btoa, decode: atob }, schema: 'encoded' });
    await shared.prepare();
    const orders = shared.workflow('orders', (wf, _: string) => wf.receive('card'));
    await orders.start('7', 'lamp');
    const signal = (...args: string[]) => ask('workflows', 'signal', 'orders', '7', ...args, '--prefix', 'encoded');
    expect(await Promise.all([signal('card', '4242'), signal('amount', '20', '--unencoded')])).toMatchObject([
      { status: 1, err: expect.stringContaining('--unencoded') },
      { status: 0 },
    ]);
    expect((await orders.get('7'))?.signals).toMatchObject([{ name: 'amount', value: 20 }]);
  });

  test('list locks, jobs, messages and sagas as tables and as JSON', async () => {
    const shared = postgres(pool);
    await shared.prepare();
    const { token } = await shared.lock('door').acquire();
    // Stop the job from its error handler, before the next run can start.
    let stop = (): void => {};
    const job = await shared.cron('report', { everyMs: 1000, attemptsMax: 1, onError: () => stop() }, () => {
      throw new Error('no paper');
    });
    stop = () => void job.stop();
    while (((await job.history())[0]?.outcome ?? 'running') === 'running')
      await new Promise((wake) => setTimeout(wake, 50));
    await job.stop();
    const client = await pool.connect();
    await client.query('begin');
    await shared.outbox('mail').send(client, { key: 'ann', body: 'private' });
    await client.query('commit');
    client.release();
    const sagas = shared.sagas('orders', [
      { name: 'pay', run: () => {} },
      { name: 'send', run: () => Promise.reject(new Error('no stamps')), attemptsMax: 1 },
    ]);
    await sagas.run('7', {});

    const locks = await ask('locks', 'door');
    expect(locks.out).toMatch(/^NAME +TOKEN +SINCE +SECONDS LEFT +WAITING\ndoor +\d+ +\d{4}-\d\d-\d\dT\S+Z +\d+ +-\n$/);
    expect(objects(await ask('locks', 'door', '--json'))).toMatchObject([{ name: 'door', token: String(token) }]);
    expect((await ask('cron')).out).toMatch(/\nreport +\S+ +failed +1 .* Error: no paper\n$/);
    expect(objects(await ask('cron', 'report', '--json'))[0]).toMatchObject({ outcome: 'failed' });
    expect(objects(await ask('outbox', '--json'))).toMatchObject([{ name: 'mail', waiting: 1, parked: 0 }]);
    expect(await ask('outbox', 'mail')).toMatchObject({ status: 0, out: expect.not.stringContaining('private') });
    expect((await ask('sagas')).out).toMatch(/\norders +7 +stuck +send +\S+Z +1 +no stamps\n$/);

    const hooks = shared.outbox('hooks');
    const messages = Array.from({ length: 101 }, (_, i) => ({ key: String(i), body: i }));
    await shared.once('hooks', (tx) => hooks.send(tx, ...messages));
    void hooks.relay(() => Promise.reject(new Error('gone')), { attemptsMax: 1 });
    while ((await hooks.deadLetters({ limit: 101 })).length < 101) await new Promise((wake) => setTimeout(wake, 50));
    expect(objects(await ask('outbox', 'hooks', '--json'))).toHaveLength(101);
    await shared.close({ timeoutMs: 1 });
  });

  test('run and pause a job, retry and drop dead letters, and retry a saga', async () => {
    const shared = postgres(pool, { schema: 'acting', onWarning: () => {} });
    await shared.prepare();
    const act = (...args: string[]): Promise<Ended> => ask(...args, '--prefix', 'acting');
    // A job may have the name of an action.
    await (await shared.cron('run', { cron: '0 3 1 1 *' }, () => {})).stop();
    const [hooks, stop] = [shared.outbox('hooks'), new AbortController()];
    await shared.once('hooks', (tx) => hooks.send(tx, ...['a', 'b', 'c'].map((key) => ({ key, body: 1 }))));
    const relaying = hooks.relay(() => Promise.reject(new Error('gone')), { attemptsMax: 1, signal: stop.signal });
    await expect.poll(() => hooks.deadLetters(), { timeout: 60_000 }).toHaveLength(3);
    stop.abort();
    await relaying;
    await shared
      .sagas('orders', [{ name: 'pay', run: () => Promise.reject(new Error('down')), attemptsMax: 1 }])
      .run('7', {});

    const [listed, dropped, retried, ...refused] = await Promise.all([
      act('cron', 'run'),
      act('outbox', 'drop', 'hooks', 'a', '--json'),
      act('sagas', 'retry', 'orders', '7'),
      act('cron', 'pause', 'unknown'),
      act('outbox', 'redrive', 'unknown', 'a'),
      act('sagas', 'retry', 'orders', '8'),
      act('outbox', 'drop', 'hooks'),
    ]);
    expect(listed.out).toMatch(/\nrun .* 0 3 1 1 \* UTC +\d{4}-01-01T03:00:00Z/);
    expect(objects(dropped)).toEqual([{ action: 'drop', name: 'hooks', key: 'a', count: 1 }]);
    expect([retried.status, await shared.openSagas()]).toMatchObject([0, [{ state: 'running' }]]);
    expect(refused).toMatchObject([
      { status: 1, err: expect.stringContaining('there is no cron job unknown') },
      { status: 1, err: expect.stringContaining('there is no outbox unknown') },
      { status: 1, err: expect.stringContaining('there is no saga 8 of orders') },
      { status: 2, err: expect.stringContaining('usage: quorate outbox drop') },
    ]);
    const [all] = await Promise.all([
      act('outbox', 'redrive', 'hooks', '--all'),
      act('cron', 'pause', 'run'),
      act('cron', 'run', 'run'),
    ]);
    expect(all.out).toBe('outbox hooks: requeued 2 dead letters\n');
    expect(await shared.cronJobs()).toMatchObject([{ isPaused: true, runs: [{ outcome: 'retrying', attempts: 0 }] }]);
    expect((await act('cron')).out).toContain('pending, paused');
    await shared.close();
  });

  test('list, show, signal and terminate the runs of a workflow', async () => {
    const shared = postgres(pool, { schema: 'flows' });
    await shared.prepare();
    const orders = shared.workflow('orders', async (wf, _: string) => {
      await wf.step('reserve', ({ emit }) => {
        emit({ shelf: 3 });
        return 'shelf 3';
      });
      wf.progress('reserved');
      return wf.receive('payment');
    });
    orders.work();
    for (const id of ['7', '8']) await orders.start(id, 'confidential', { tags: [`t${id}`] });
    await expect.poll(async () => (await orders.list('waiting')).runs.length, { timeout: 20_000 }).toBe(2);
    const run = (...args: string[]): Promise<Ended> => ask('workflows', ...args, '--schema', 'flows');
    const [all, listed, shown] = await Promise.all([run(), run('orders', '--json'), run('show', 'orders', '7')]);
    expect(all.out).toMatch(/\norders +0 +0 +2 +0 +0 +0 +0 +0\n$/);
    expect([objects(listed).length, listed.out.includes('confidential')]).toEqual([2, false]);
    expect(shown.out).toMatch(/step +reserve +done +0 +\S+ +"shelf 3"\n\S+ +receive +payment +waiting/);
    expect(shown.out).toMatch(/\nprogress +"reserved"\n/);
    const following = run('output', 'orders', '8', '--follow', '--json');
    expect((await run('output', 'orders', '7')).out).toMatch(/^0-\w{8} {2}reserve {2}attempt 1 {2}\{"shelf":3\}\n$/);
    const acted = await Promise.all([
      run('signal', 'orders', '7', 'payment', '{"amount":20}'),
      run('terminate', 'orders', '8'),
    ]);
    expect(acted).toMatchObject([{ status: 0 }, { status: 0 }]);
    expect(objects(await following)).toMatchObject([{ step: 'reserve', value: { shelf: 3 } }]);
    expect(await orders.result('7')).toEqual({ amount: 20 });
    expect(await run('cancel', 'orders', '8')).toMatchObject({
      status: 1,
      err: expect.stringContaining('it is terminated'),
    });
    await orders.start('9', 'confidential', { key: 'k', delayMs: 3_600_000 });
    const [tagged, ...changes] = await Promise.all([
      run('list', 'orders', '--tag', 't7', '--since', '1h', '--limit', '5', '--json'),
      run('cancel', 'orders', '--all'),
      run('cancel', 'orders', '9', '--key', 'other'),
      run('delete', 'orders', '8'),
    ]);
    expect([objects(tagged), tagged.out.includes('confidential')]).toMatchObject([[{ id: '7', tags: ['t7'] }], false]);
    expect(changes.map(({ status }) => status)).toEqual([2, 2, 0]);
    expect(await run('cancel', 'orders', '--all', '--key', 'k')).toMatchObject({ status: 0 });
    expect((await orders.find()).runs.map(({ state }) => state)).toEqual(['cancelled', 'completed']);
    await shared.close();
  });

  test('ask a run, continue it after a failure, and rewind it', async () => {
    await using shared = postgres(pool, { schema: 'asked' });
    await shared.prepare();
    let charges = 0;
    const charge = (): number => {
      if (++charges === 1) throw new Error('timed out');
      return charges;
    };
    const orders = shared.workflow('orders', async (wf) => {
      const quote = await wf.request<number>('quote');
      await quote.reply({ total: 2 * quote.value });
      return wf.step('charge', charge, { attemptsMax: 1 });
    });
    orders.work();
    await orders.start('7');
    const run = (...args: string[]): Promise<Ended> => ask('workflows', ...args, '--schema', 'asked');
    expect((await run('request', 'orders', '7', 'quote', '4', '--dedupe-key', 'k')).out).toBe('{"total":8}\n');
    await expect(orders.result('7')).rejects.toThrow('timed out');
    expect((await run('redrive', 'orders', '7', '--dry-run')).out).toMatch(/step +charge +retry +failed +[0-9a-f]{32}/);
    await run('redrive', 'orders', '7');
    expect(await orders.result('7')).toBe(2);
    expect(await run('redrive', 'orders', '7')).toMatchObject({
      status: 1,
      err: expect.stringContaining('--from-step'),
    });
    await run('redrive', 'orders', '7', '--from-step', 'charge');
    expect(await orders.result('7')).toBe(3);
    expect((await run('show', 'orders', '7')).out).toMatch(/charge +failed, superseded .*\n.*charge +done, superseded/);
  });

  test('show a run as abandoned if no process holds its lease', async () => {
    const shared = postgres(pool);
    const job = await shared.cron('endless', { everyMs: 3_600_000, ttlMs: 600_000 }, () => new Promise(() => {}));
    job.runNow().catch(() => {});
    await expect.poll(async () => (await job.history())[0]?.outcome, { timeout: 60_000 }).toBe('running');
    expect((await ask('cron', 'endless')).out).toMatch(/\nendless +\S+ +running /);
    await pool.query("delete from quorate_lease where name = 'job/endless'");
    expect((await ask('cron', 'endless')).out).toMatch(/\nendless +\S+ +abandoned /);
    expect(objects(await ask('cron', 'endless', '--json'))).toMatchObject([{ outcome: 'running', isAbandoned: true }]);
    await shared.close({ timeoutMs: 1 });
  });

  test('never print a password in an error', async () => {
    const wrong = [`postgres://postgres:hush@${server.host}:1/x`, 'oracle://a:hush@b/c', 'postgres://a:hush#@b'];
    for (const each of wrong) {
      const { status, out, err } = await quorate(['locks', '--engine', each]);
      expect(status).toBeGreaterThan(0);
      expect(err).toMatch(/^quorate: \S/);
      expect(out + err).not.toContain('hush');
    }
    expect((await quorate(['cron', '--help'], { environment: { QUORATE_ENGINE: url } })).out).not.toContain('hush');
  });
});

const [redisProgram] = redisPrograms();
describe.skipIf(redisProgram === undefined)('the listing commands on Redis', () => {
  test('list locks and never print the password', async () => {
    const server = await RedisServer.start(redisProgram!);
    const client = new Redis({ host: server.host, port: server.port });
    try {
      const shared = redis(client);
      const { token } = await shared.lock('door').acquire();
      const address = `redis://${server.host}:${server.port}`;
      const shown = objects(await quorate(['locks', '--json', '--engine', address]));
      expect(shown).toMatchObject([{ name: 'door', token: String(token), since: expect.any(String) }]);
      const mistyped = await quorate(['locks', '--engine', `${address}/db2`]);
      expect(mistyped).toMatchObject({ status: 1, err: expect.stringContaining('must be a number') });
      const nowhere = await quorate(['locks', '--engine', `${address}/99`]);
      expect(nowhere).toMatchObject({ status: 1, err: expect.stringContaining('DB index') });
      await client.call('config', 'set', 'requirepass', 'hush');
      const refused = await quorate(['locks', '--engine', `redis://:wrong-hush@${server.host}:${server.port}`]);
      expect(refused).toMatchObject({ status: 1, out: '', err: expect.not.stringContaining('hush') });
      await shared.close({ timeoutMs: 1 });
    } finally {
      client.disconnect();
      await server.stop();
    }
  });

  test.each(['ioredis', 'redis'])(
    'time out if the server accepts the connection but never responds, with %s',
    async (name) => {
      const cwd = await applicationWith(name);
      const silent = createServer((socket) => socket.on('error', () => {}).resume());
      await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
      const address = `redis://127.0.0.1:${(silent.address() as AddressInfo).port}`;
      const ended = await quorate(['locks', '--timeout', '1', '--engine', address], { cwd });
      silent.close();
      expect(ended).toMatchObject({ status: 1, err: expect.stringContaining('no answer') });
    },
  );

  test.each(['ioredis', 'redis'])('work through any node of a cluster, with %s', async (name) => {
    const cwd = await applicationWith(name);
    // Valkey 9 and later support several databases in cluster mode.
    const db = /^Valkey .*v=(9|\d\d)\./.test(String(execFileSync(redisProgram!, ['--version']))) ? 2 : 0;
    const cluster = await RedisCluster.start(redisProgram!, ...(db === 0 ? [] : ['--cluster-databases', '3']));
    const keyPrefix = 'app:';
    const client = new Cluster([{ host: '127.0.0.1', port: cluster.port }], { keyPrefix, redisOptions: { db } });
    try {
      const shared = redis(client);
      await shared.lock('door').acquire();
      for (const { host, port } of cluster.nodes) {
        const address = `redis://${host}:${port}/${db}?keyPrefix=${keyPrefix}`;
        const ended = await quorate(['locks', '--json', '--engine', address], { cwd });
        expect([ended.status, objects(ended)]).toMatchObject([0, [{ name: 'door' }]]);
      }
      const manual = await readFile(new URL('../../../docs/backends/redis.md', import.meta.url), 'utf8');
      const rights = /a read-only user needs `(.+?)`/.exec(manual)![1]!.split(' ');
      const asReader = async (...more: string[]): Promise<Ended> => {
        for (const node of cluster.nodes) await node.ask('acl', 'setuser', 'reader', 'on', '>hush', '~*', ...more);
        const address = `redis://reader:hush@127.0.0.1:${cluster.port}/${db}?keyPrefix=${keyPrefix}`;
        return quorate(['locks', '--json', '--engine', address], { cwd });
      };
      expect(objects(await asReader(...rights))).toMatchObject([{ name: 'door' }]);
      expect(await asReader('-cluster')).toMatchObject({ status: 1, err: expect.stringContaining('NOPERM') });
      await shared.close({ timeoutMs: 1 });
    } finally {
      client.disconnect();
      await cluster.stop();
    }
  });
});

test.each(mysqlOrSkipped())('a command stops at its --timeout while a table of $name is locked', async (program) => {
  const server = await MysqlServer.start(program);
  const address = `mysql://root@127.0.0.1:${server.port}`;
  const pool = createPool(address);
  try {
    await mysql(pool, { database: 'app' }).prepare();
    await pool.query('lock tables app.quorate_outbox write');
    const ended = await quorate(['outbox', '--timeout', '2', '--engine', `${address}/app`]);
    expect(ended).toMatchObject({ status: 1, err: expect.stringContaining('no answer within 2 s') });
    const waiting = () =>
      pool.query("select 1 from information_schema.processlist where state like 'Waiting for table%'");
    await expect.poll(async () => (await waiting())[0], { timeout: 10_000 }).toEqual([]);
  } finally {
    await pool.end();
    await server.stop();
  }
});
