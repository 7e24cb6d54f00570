/**
 * Measures what Quorate adds for one caller. The bare driver replays the requests of one call, so the difference is the
 * cost of the client. A minimal lease shows the limit of any durable lock on PostgreSQL.
 */
import { Redis } from 'ioredis';
import pg from 'pg';
import type { Coordinator } from 'quorate/engines';
import { postgres } from 'quorate/engines/postgres';
import { redis } from 'quorate/engines/redis';
import { type Figure, median } from '../core/report.ts';
import { type Timing, warmUp } from './measure.ts';
import { recordRequests, requestsSent } from './requests.ts';

type Call = () => Promise<unknown>;
/** Calls that do the same job, by name. The first is the baseline of the ratios. */
type Contenders = Readonly<Record<string, Call>>;

export interface OverheadSize extends Timing {
  readonly runs: number;
}

const BARE = 'the same requests through the bare driver';
const TTL_MS = 10_000;
const CPU_TARGET_US = 8;
/** Contenders alternate this often, because the differences are smaller than the machine's drift within a second. */
const SLICE_MS = 50;

function callsOf<Tx>(shared: Coordinator<Tx>): { readonly lock: Call; readonly limit: Call } {
  const limit = shared.limit('overhead', { perSecond: 1_000_000 });
  return {
    lock: async () => (await shared.lock('overhead', { ttlMs: TTL_MS }).acquire()).release(),
    limit: () => limit.acquire(),
  };
}

export async function overheadOnRedis(port: number, size: OverheadSize): Promise<readonly Figure[]> {
  const client = new Redis(port);
  const { lock, limit } = callsOf(redis(client));
  const contenders = async (call: Call): Promise<Contenders> => {
    const requests = await requestsOf<[string, ...string[]]>(call);
    return {
      [BARE]: replaying(requests, (request) => client.call(...request)),
      'as many PINGs': replaying(requests, () => client.ping()),
      Quorate: call,
    };
  };
  const figures = [
    ...(await compare('Redis: acquire and release by one caller', await contenders(lock), size)),
    ...(await compare('Redis: rate limit for one caller', await contenders(limit), size)),
  ];
  await client.quit();
  return figures;
}

export async function overheadOnPostgres(size: OverheadSize): Promise<readonly Figure[]> {
  const pool = new pg.Pool();
  const shared = postgres(pool);
  await shared.prepare();
  const { lock, limit } = callsOf(shared);
  const contenders = async (call: Call): Promise<Contenders> => {
    const requests = await requestsOf<pg.QueryConfig>(call);
    return { [BARE]: replaying(requests, (request) => pool.query({ ...request })), Quorate: call };
  };
  const locks = { 'a minimal lease in two prepared statements': await minimalLease(pool), ...(await contenders(lock)) };
  const figures = [
    ...(await compare('PostgreSQL: acquire and release by one caller', locks, size, 0.9)),
    ...(await compare('PostgreSQL: rate limit for one caller', await contenders(limit), size)),
  ];
  await shared.close();
  await pool.end();
  return figures;
}

/** Like Quorate's lock, it issues a fencing token and waits for the disk when it acquires, but not when it releases. */
async function minimalLease(pool: pg.Pool): Promise<Call> {
  await pool.query(`create table if not exists bench_lease (name text primary key, owner text, token bigint, until timestamptz);
    insert into bench_lease values ('overhead', null, 0, '-infinity') on conflict (name) do update set until = '-infinity'`);
  const acquire = `update bench_lease set owner = $2, token = token + 1, until = clock_timestamp() + $3 * interval '1 ms'
    where name = $1 and until < clock_timestamp() returning token`;
  const release = `update bench_lease set owner = null, until = '-infinity' where name = $1 and owner = $2
    returning set_config('synchronous_commit', 'off', true)`;
  return async () => {
    const { rowCount } = await pool.query({ name: 'acquire', text: acquire, values: ['overhead', 'owner', TTL_MS] });
    if (rowCount !== 1) throw new Error('the minimal lease was not free');
    await pool.query({ name: 'release', text: release, values: ['overhead', 'owner'] });
  };
}

/** Returns the requests of one call. The first calls send more, because they create rows and load scripts. */
async function requestsOf<Request>(call: Call): Promise<readonly Request[]> {
  for (let i = 0; i < 100; i++) await call();
  return (await recordRequests(call)) as Request[];
}

function replaying<Request>(requests: readonly Request[], send: (request: Request) => Promise<unknown>): Call {
  return async () => {
    for (const request of requests) await send(request);
  };
}

async function compare(label: string, contenders: Contenders, size: OverheadSize, target?: number): Promise<Figure[]> {
  // The threads of the JIT compiler count as CPU time, so it must have finished.
  for (const call of Object.values(contenders)) await warmUp(1, 3 * size.warmUpCalls, call);
  const runs: Map<string, Cost>[] = [];
  for (let run = 0; run < size.runs; run++) runs.push(await measureRun(contenders, size.forMs));
  const samplesOf = (field: keyof Cost): Map<string, number[]> =>
    new Map(Object.keys(contenders).map((name) => [name, runs.map((run) => run.get(name)![field])]));
  const extraUs = runs.map((run) => run.get('Quorate')!.cpuUs - run.get(BARE)!.cpuUs);
  const common = { unit: 'µs', better: 'lower' } as const;
  return [
    { ...common, label, samples: samplesOf('callUs'), targets: target === undefined ? {} : { Quorate: target } },
    { ...common, label: '… client CPU per request', samples: samplesOf('cpuUs') },
    {
      ...common,
      label: `… client CPU per request above the bare driver (target: ${CPU_TARGET_US} µs)`,
      samples: new Map([['Quorate', extraUs]]),
    },
  ];
}

interface Cost {
  /** The duration of one call. */
  readonly callUs: number;
  /** The CPU time of this process per request. */
  readonly cpuUs: number;
}

/** Returns the median cost of each contender. */
async function measureRun(contenders: Contenders, forMs: number): Promise<Map<string, Cost>> {
  const slices = new Map(Object.keys(contenders).map((name) => [name, [] as Cost[]]));
  for (let spentMs = 0; spentMs < forMs; spentMs += SLICE_MS)
    for (const [name, costs] of slices) costs.push(await measureSlice(contenders[name]!));
  const medianOf = (costs: readonly Cost[]): Cost => ({
    callUs: median(costs.map(({ callUs }) => callUs)),
    cpuUs: median(costs.map(({ cpuUs }) => cpuUs)),
  });
  return new Map([...slices].map(([name, costs]) => [name, medianOf(costs)]));
}

async function measureSlice(call: Call): Promise<Cost> {
  const [requests, cpu, startedAt] = [requestsSent(), process.cpuUsage(), performance.now()];
  let calls = 0;
  for (; performance.now() - startedAt < SLICE_MS; calls++) await call();
  const [tookMs, { user, system }] = [performance.now() - startedAt, process.cpuUsage(cpu)];
  return { callUs: (tookMs * 1000) / calls, cpuUs: (user + system) / (requestsSent() - requests) };
}
