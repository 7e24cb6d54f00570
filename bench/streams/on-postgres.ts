/** The workloads on PostgreSQL. */
import { setTimeout as delay } from 'node:timers/promises';
import pg from 'pg';
import { perSecond, type Timing } from '../engines/measure.ts';
import type { Contender, EventLog } from './contenders.ts';
import { Tally } from './tally.ts';

export const CALLERS = 20;
const APPENDS_MAX = 5_000_000;

export interface Site {
  readonly log: EventLog;
  readonly pool: pg.Pool;
}

/** Returns the URL of a new database, which replaces the previous one. */
export async function emptyDatabase(port: number): Promise<string> {
  const admin = new pg.Client({ host: '127.0.0.1', port, user: 'postgres' });
  await admin.connect();
  for (const statement of [
    'drop database if exists bench with (force)',
    'create database bench',
    'alter database bench set search_path = public, message_store',
    "alter database bench set maintenance_work_mem = '512MB'",
  ])
    await admin.query(statement);
  await admin.end();
  return `postgres://postgres@127.0.0.1:${port}/bench`;
}

/** Calls `measure` with the contender's log in a new database. */
export async function withLog<T>(port: number, contender: Contender, measure: (site: Site) => Promise<T>): Promise<T> {
  const url = await emptyDatabase(port);
  const pool = new pg.Pool({ connectionString: url, max: CALLERS + 4 }).on('error', () => {});
  const log = await contender.open(pool, url);
  try {
    return await measure({ log, pool });
  } finally {
    await log.close();
    await pool.end();
  }
}

let groups = 0;

/** Returns the appends per second while one group consumes them, and how many that group has missed. */
export async function measureAppends(
  { log }: Site,
  isTransactional: boolean,
  timing: Timing,
  after = 0,
): Promise<[number, number]> {
  const [tally, stop] = [new Tally(APPENDS_MAX), new AbortController()];
  const consuming = log.consume(`group ${++groups}`, tally.add, stop.signal, after);
  let count = 0;
  const [rate] = await perSecond(CALLERS, timing, (caller) =>
    log.append(`k${caller}x${count % 50}`, { n: ++count }, isTransactional),
  );
  const missing = await tally.missingOf(count);
  stop.abort();
  await consuming;
  return [rate, missing];
}

export interface Replay {
  readonly perSecond: number;
  readonly missing: number;
  /** The smallest heap in each half of the replay, which approximates the memory that is in use. */
  readonly heapBytes: readonly [number, number];
  /** The CPU time of this process for each delivery, in microseconds. */
  readonly cpuUs: number;
}

/** Three groups read the events after `after` up to `to`. A contender that needs more than `maxMs` is stopped. */
export async function measureReplay({ log }: Site, after: number, to: number, maxMs: number): Promise<Replay> {
  const [tallies, stop] = [[1, 2, 3].map(() => new Tally(to)), new AbortController()];
  const delivered = (): number => tallies.reduce((sum, { count }) => sum + count, 0);
  const consuming = tallies.map((tally) => log.consume(`group ${++groups}`, tally.add, stop.signal, after));
  const total = 3 * (to - after);
  // Finding the position of a new group is not part of the replay.
  while (delivered() === 0) await delay(1);
  const [startedAt, cpu, before] = [performance.now(), process.cpuUsage(), delivered()];
  const heapBytes: [number, number] = [Infinity, Infinity];
  while (delivered() < total && performance.now() - startedAt < maxMs) {
    await delay(5);
    const half = Number(delivered() > total / 2) as 0 | 1;
    heapBytes[half] = Math.min(heapBytes[half], process.memoryUsage().heapUsed);
  }
  const [count, tookMs, { user, system }] = [
    delivered() - before,
    performance.now() - startedAt,
    process.cpuUsage(cpu),
  ];
  stop.abort();
  await Promise.all(consuming);
  const missing = tallies.reduce((sum, tally) => sum + tally.gapsAfter(after), 0);
  return { perSecond: (count / tookMs) * 1000, missing, heapBytes, cpuUs: (user + system) / count };
}
