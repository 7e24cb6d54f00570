/**
 * All features at once across a failover of real servers, through the clients of `openBackend()`. Only writes that the
 * replica never received may be missing. Nothing may be stuck, reordered or stopped.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { openBackend } from '@quorate/engines';
import { describe, expect, onTestFinished, test } from 'vitest';
import { mysqlPrograms } from '../../servers/mysql-server.fixture.ts';
import { postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { redisPrograms } from '../../servers/redis-server.fixture.ts';
import {
  mysqlReplica,
  PATIENT,
  postgresStandby,
  type Replicated,
  redisCluster,
  redisSentinel,
} from '../../servers/replicated-servers.fixture.ts';
import { FEATURES, type Sql } from './failover-features.fixture.ts';
import { Load } from './failover-load.fixture.ts';

const LAG_MS = 700;
const postgres = postgresPrograms();
const mysql = mysqlPrograms().at(-1);
const [redis] = redisPrograms();

/** Returns the acknowledged writes that are lost. */
async function crossFailover(servers: Replicated, lags: boolean): Promise<string[]> {
  const load = new Load();
  const open = () => openBackend<Sql>(servers.url, { onWarning() {} });
  const both = [await open(), await open()] as const;
  onTestFinished(async () => {
    await Promise.all([load.stop(), ...both.map((shared) => shared.close({ timeoutMs: 0 }))]);
  });
  await servers.sql?.('create table ledger (id varchar(50))');
  const checks = await Promise.all(FEATURES.map((feature) => feature({ load, servers, both })));
  await expect.poll(() => load.hasProgressed, PATIENT).toBe(true);

  if (!lags) await servers.stopWrites();
  load.phase = 'exposed';
  await servers.caughtUp();
  if (lags) {
    await servers.stopReplication();
    await sleep(LAG_MS);
  }
  await servers.killPrimary();
  load.phase = 'after';
  await servers.promote();

  await expect.poll(() => load.hasProgressed, PATIENT).toBe(true);
  await load.stop();
  const lost = await Promise.all(checks.map((check) => check()));
  expect(load.faults).toEqual([]);
  return lost.flat();
}

describe.for([
  ['a PostgreSQL standby', postgres && (() => postgresStandby(postgres))],
  ['a MySQL replica', mysql && (() => mysqlReplica(mysql))],
  ['a replica that Sentinel promotes', redis && (() => redisSentinel(redis))],
  ['a replica in a Redis Cluster', redis && (() => redisCluster(redis))],
] as const)('a failover to %s', ([, start]) => {
  test.skipIf(!start)('loses nothing if it has caught up', async () => {
    expect(await crossFailover(await (start as () => Promise<Replicated>)(), false)).toEqual([]);
  });

  test.skipIf(!start)('loses only the last writes if it lags', async () => {
    expect(await crossFailover(await (start as () => Promise<Replicated>)(), true)).not.toEqual([]);
  });
});
