import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from './postgres-server.fixture.ts';

const programs = postgresPrograms();

test.skipIf(programs === undefined)(
  'a write that would follow a rollback in flight is refused, and not sent',
  async () => {
    const server = await PostgresServer.start(programs!);
    onTestFinished(() => server.stop());
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    const shared = postgres(pool, { onWarning() {} });
    await shared.prepare();
    const queue = shared.queue('mail');
    const tx = await pool.connect();
    await tx.query('begin');
    const [, late] = await Promise.allSettled([tx.query('rollback'), queue.add('late', { tx })]);
    await Promise.all([tx.query('begin'), queue.add('in time', { tx })]);
    await tx.query('commit');
    tx.release();
    const { jobs } = await queue.list('waiting');
    await shared.close();
    await pool.end();
    expect(late).toMatchObject({ reason: { code: 'invalid-argument' } });
    expect(jobs.map(({ data }) => data)).toEqual(['in time']);
  },
);
