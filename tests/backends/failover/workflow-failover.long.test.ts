/** Workflows across an asynchronous failover, in which the replica has their claims but not their last records. */
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Coordinator } from '@quorate/engines';
import { TcpLink } from '@quorate/engines/conformance';
import { postgres } from '@quorate/engines/postgres';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';

const programs = postgresPrograms();
const [redisProgram] = redisPrograms();

const RUNS = 200;
const ROUNDS = 6;
const LAG_MS = 1000;
const IDS = Array.from({ length: RUNS }, (_, n) => String(n));
const PATIENT = { timeout: 60_000, interval: 100 };

interface Address {
  readonly host: string;
  port: number;
}

/** The connection of a replica. Closing it drops what is on its way. */
async function replicationLink(primary: Address) {
  const sockets: Socket[] = [];
  const server = createServer((replica) => {
    const source = connect(primary.port, primary.host);
    sockets.push(replica, source);
    for (const socket of [replica, source]) socket.on('error', () => {});
    const later = (act: () => unknown): unknown => (link.lagMs === 0 ? act() : setTimeout(act, link.lagMs));
    source.on('data', (chunk) => later(() => replica.write(chunk))).on('close', () => later(() => replica.end()));
    replica.pipe(source);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  const link = { host: '127.0.0.1', port: (server.address() as AddressInfo).port, lagMs: 0, close };
  onTestFinished(close);
  return link;
}

function gate(): { readonly promise: Promise<void>; resolve(): void } {
  const { promise, resolve } = Promise.withResolvers<void>();
  return { promise, resolve };
}

interface Setting<Tx> {
  readonly shared: Coordinator<Tx>;
  /** Makes the write of one round, if the backend has transactions. */
  readonly book?: (tx: Tx, id: string, round: number) => Promise<unknown>;
  failOver(): Promise<void>;
}

/** Half of the runs keep their claim throughout. The others also wait for a signal and a timer. */
async function crossFailover<Tx>({ shared, book, failOver }: Setting<Tx>): Promise<void> {
  const entered = new Set<string>();
  const calls = new Map<string, number>();
  const begun = gate();
  const failedOver = gate();
  let pausing = 0;
  const pause = (): Promise<void> => {
    pausing++;
    return failedOver.promise;
  };
  const transfers = shared.workflow('transfers', async (wf, id: string) => {
    await wf.step('enter', () => entered.add(id) && begun.promise);
    for (let round = 0; round < ROUNDS; round++) {
      if (book !== undefined) await wf.transaction('book', async (tx) => void (await book(tx, id, round)));
      await wf.step('count', () => void calls.set(`${id} ${round}`, (calls.get(`${id} ${round}`) ?? 0) + 1));
      if (round === Number(id) % 3) await wf.step('pause', pause);
    }
    if (Number(id) % 2 === 0) return id;
    await wf.sleep('settle', 50);
    return wf.receive('approval');
  });
  const approve = (id: string): Promise<void> => transfers.signal(id, 'approval', id, { dedupeKey: id });
  const waiting = IDS.filter((id) => Number(id) % 2 === 1);
  await Promise.all(IDS.map((id) => transfers.start(id, id)));
  transfers.work({ concurrentMax: RUNS, ttlMs: 20_000 });
  await expect.poll(() => entered.size, PATIENT).toBe(RUNS);
  await sleep(2 * LAG_MS);
  begun.resolve();
  await Promise.all(waiting.map(approve));
  await expect.poll(() => pausing, { ...PATIENT, interval: 10 }).toBeGreaterThan(RUNS / 2);
  await failOver();
  failedOver.resolve();
  // The failover has lost some of the signals.
  const again = (id: string) => expect.poll(() => approve(id).then(() => true), PATIENT).toBe(true);
  await Promise.all(waiting.map(again));

  expect(await Promise.all(IDS.map((id) => transfers.result(id, { waitMaxMs: 90_000 })))).toEqual(IDS);
  for (const id of IDS) {
    const { steps } = (await transfers.get(id))!;
    expect(steps.filter(({ name, state }) => name === 'count' && state === 'done')).toHaveLength(ROUNDS);
  }
  expect(await transfers.replay(IDS)).toEqual({ checked: RUNS, mismatches: [] });
  const repeated = [...calls.values()].filter((count) => count > 1).length;
  expect(repeated, 'the steps that the failover has lost').toBeGreaterThan(10);
}

describe.skipIf(programs === undefined)('PostgreSQL', () => {
  test('200 runs cross a failover to a lagging standby, and each makes all its transactions once', async () => {
    const primary = await PostgresServer.start(programs!);
    onTestFinished(() => primary.stop());
    const replication = await replicationLink(primary);
    const standby = await PostgresServer.standby(programs!, replication);
    onTestFinished(() => standby.stop());
    const address = { host: primary.host, port: primary.port };
    const link = await TcpLink.open(address);
    const poolOf = (port: number) => new pg.Pool({ host: '127.0.0.1', port, user: 'postgres' }).on('error', () => {});
    const pool = poolOf(link.port);
    const admin = poolOf(standby.port);
    const shared = postgres(pool, { onWarning() {} });
    onTestFinished(async () => {
      await shared.close();
      await Promise.all([pool.end(), admin.end()]);
      await link.close();
    });
    await shared.prepare();
    await pool.query('create table ledger (id text, round int)');
    await expect.poll(() => admin.query('table ledger'), PATIENT).toBeDefined();
    replication.lagMs = LAG_MS;
    await crossFailover({
      shared,
      book: (tx, id, round) => tx.query('insert into ledger values ($1, $2)', [id, round]),
      async failOver() {
        replication.close();
        await primary.kill('SIGQUIT');
        await admin.query('select pg_promote()');
        address.port = standby.port;
      },
    });
    const totals = 'select count(*)::int as rows, count(distinct (id, round))::int as rounds from ledger';
    expect((await admin.query(totals)).rows).toEqual([{ rows: RUNS * ROUNDS, rounds: RUNS * ROUNDS }]);
  });
});

describe.skipIf(redisProgram === undefined)('Redis', () => {
  test('200 runs cross a failover to a lagging replica', async () => {
    const primary = await RedisServer.start(redisProgram!, '--repl-diskless-sync-delay', '0');
    onTestFinished(() => primary.stop());
    const replication = await replicationLink(primary);
    const replica = await RedisServer.start(redisProgram!, '--replicaof', replication.host, String(replication.port));
    onTestFinished(() => replica.stop());
    await expect.poll(() => replica.ask('info', 'replication'), PATIENT).toContain('master_link_status:up');
    replication.lagMs = LAG_MS;
    const address = { host: primary.host, port: primary.port };
    const link = await TcpLink.open(address);
    const client = new Redis(link.port, '127.0.0.1').on('error', () => {});
    const shared = redis(client, { onWarning() {} });
    onTestFinished(async () => {
      await shared.close();
      client.disconnect();
      await link.close();
    });
    await crossFailover({
      shared,
      async failOver() {
        replication.close();
        await primary.kill();
        await replica.ask('replicaof', 'no', 'one');
        address.port = replica.port;
      },
    });
  });
});
