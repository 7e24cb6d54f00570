import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { expectFirstWritesInTheirTransaction } from '../suites/first-writes.fixture.ts';

const programs = postgresPrograms();
const INVALID = { code: 'invalid-argument', outcome: 'not-applied' };

describe.skipIf(programs === undefined)('writes beside the transactions of the application', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  const settings = () => ({ host: server.host, port: server.port, user: 'postgres' });
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    pool = new pg.Pool(settings());
    await postgres(pool).prepare();
  });
  afterAll(() => pool.end().then(() => server.stop()));

  async function connect(options = {}): Promise<pg.Client> {
    const client = new pg.Client({ ...settings(), ...options });
    await client.connect();
    onTestFinished(() => client.end());
    return client;
  }

  function open(client: pg.Pool | pg.Client) {
    const shared = postgres(client as pg.Client, { onWarning() {} });
    onTestFinished(() => shared.close({ timeoutMs: 100 }));
    return shared;
  }

  const waitingIn = async (name: string) => (await open(pool).queue(name).list('waiting')).jobs.map(({ data }) => data);

  test.each([
    ['queued', {}],
    ['pipelined', { pipeline: true }],
  ])('a write that would follow a %s rollback is refused, and not sent', async (name, options) => {
    const [queue, tx] = [open(pool).queue(name), await connect(options)];
    await tx.query('begin');
    const [, late] = await Promise.allSettled([tx.query('/* shop */ rollback'), queue.add('late', { tx })]);
    await Promise.all([tx.query('begin'), queue.add('in time', { tx })]);
    await tx.query('commit');
    expect(late).toMatchObject({ reason: INVALID });
    expect(await waitingIn(name)).toEqual(['in time']);
  });

  test('a first write that the end of its transaction overtakes is refused, also in the next transaction', async () => {
    await expectFirstWritesInTheirTransaction(() => open(pool), await connect());
  });

  test('an adapter is accepted as tx only while its transaction is open', async () => {
    const [queue, client] = [open(pool).queue('adapted'), await connect()];
    const adapt = (target: pg.Pool | pg.Client) => ({
      query: (text: string, values?: unknown[]) => target.query(text, values),
    });
    await expect(queue.add('on a pool', { tx: adapt(pool) })).rejects.toMatchObject(INVALID);
    const tx = adapt(client);
    await client.query('begin');
    await queue.add('inside', { tx });
    await client.query('commit');
    await expect(queue.add('late', { tx })).rejects.toMatchObject(INVALID);
    expect(await waitingIn('adapted')).toEqual(['inside']);
  });

  test('a single connection refuses writes without tx while it is in a transaction, and serves reads', async () => {
    const client = await connect();
    const shared = open(client);
    const queue = shared.queue('single');
    const refusal = { code: 'refused', outcome: 'not-applied' };
    const [, early] = await Promise.allSettled([
      client.query('begin; select pg_sleep(0.05)'),
      queue.add('behind begin'),
    ]);
    expect(early).toMatchObject({ reason: refusal });
    await shared.prepare();
    await expect(queue.add('inside')).rejects.toMatchObject(refusal);
    await expect(shared.stream('single').append([{ key: 'k', body: 1 }])).rejects.toMatchObject(refusal);
    await expect(shared.lock('single').tryAcquire()).rejects.toMatchObject(refusal);
    expect(await queue.counts()).toMatchObject({ waiting: 0 });
    await client.query('rollback');
    await queue.add('outside');
    expect(await waitingIn('single')).toEqual(['outside']);
  });

  test('every feature takes the transaction of a single connection as tx, and a lock outlasts it', async () => {
    const tx = await connect();
    const shared = open(tx);
    const workflow = shared.workflow('joined', async () => {});
    await using held = await shared.lock('joined', { ttlMs: 2400 }).acquire();
    await tx.query('begin');
    await held.guard(tx);
    await shared.queue('joined').add('job', { tx });
    await shared.outbox('joined').send(tx, { key: 'k', body: 1 });
    await shared.stream('joined').append([{ key: 'k', body: 1 }], { tx });
    await workflow.start('run', undefined, { tx });
    await workflow.signal('run', 'paid', 1, { tx });
    await shared.once('joined', () => 1, { tx });
    // A renewal is due meanwhile.
    await tx.query('select pg_sleep(1)');
    await tx.query('commit');
    await tx.query('select pg_sleep(0.3)');
    expect([await waitingIn('joined'), held.signal.aborted]).toEqual([['job'], false]);
  });
});
