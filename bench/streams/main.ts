/** Compares event streams with message-db and Emmett on PostgreSQL, and with Redis's own streams. */
import { Redis } from 'ioredis';
import { againstBestPeer, type Figure, table } from '../core/report.ts';
import { type Measure, measureAlternating } from '../engines/measure.ts';
import { startPostgres, startRedis } from '../engines/servers.ts';
import { type Load, Pair } from './across-processes.ts';
import { CONTENDERS, type Contender, PEERS_FOLDER, quorate } from './contenders.ts';
import { IMPLEMENTATIONS, type Implementation } from './endpoints.ts';
import { CALLERS, emptyDatabase, measureAppends, measureReplay, type Site, withLog } from './on-postgres.ts';

export interface StreamBenchOptions {
  readonly runs: number;
  readonly short: boolean;
  readonly only: readonly string[];
}

type Print = (text: string) => void;

const ROWS = ['append', 'replay', 'scale', 'postgres', 'redis'];
const FULL = {
  timing: { forMs: 1000, warmUpCalls: 2000 },
  events: 1_000_000,
  sample: 200_000,
  replayMaxMs: 15_000,
  latencies: 60,
};
const SHORT = {
  timing: { forMs: 300, warmUpCalls: 100 },
  events: 48_000,
  sample: 16_000,
  replayMaxMs: 3000,
  latencies: 20,
};

const count = (value: number): string => Math.round(value).toLocaleString('en-US');
const rate = (label: string, target: number): Measure => ({ label, unit: 'events/s', better: 'higher', target });
const missingIn = (label: string): Measure => ({ label: `${label}: missing`, unit: 'events', better: 'lower' });

async function fill({ log, pool }: Site, from: number, to: number): Promise<void> {
  await log.fill(from, to);
  // Autovacuum would have done this while the log grew.
  await pool.query('vacuum analyze');
  await pool.query('checkpoint');
}

async function onPostgres(
  port: number,
  options: StreamBenchOptions,
  rows: readonly string[],
  print: Print,
): Promise<Figure[]> {
  const { timing, events, sample, replayMaxMs } = options.short ? SHORT : FULL;
  const figures: Figure[] = [];
  const compare = async (
    runs: number,
    measure: Measure,
    run: (site: Site, { name }: Contender) => Promise<number[]>,
  ) => {
    const measures = [measure, missingIn(measure.label)];
    const each = (contender: Contender) => withLog(port, contender, (site) => run(site, contender));
    figures.push(...(await measureAlternating(runs, measures, CONTENDERS, each, print)).map(againstBestPeer));
  };
  if (rows.includes('append'))
    for (const isTransactional of [true, false]) {
      const label = `${CALLERS} callers append, ${isTransactional ? 'each in a transaction' : 'without transactions'}`;
      await compare(options.runs, rate(label, isTransactional ? 1.5 : 5), (site) =>
        measureAppends(site, isTransactional, timing),
      );
    }
  if (rows.includes('replay'))
    await compare(1, rate(`three groups replay ${count(events)} events`, 3), async (site, { name }) => {
      await fill(site, 0, events);
      const { perSecond, missing, heapBytes, cpuUs } = await measureReplay(site, 0, events, replayMaxMs);
      const heap = heapBytes.filter(Number.isFinite).map((bytes) => `${count(bytes / 2 ** 20)} MiB`);
      print(`${name}: ${cpuUs.toPrecision(2)} µs of client CPU per delivery; heap in each half: ${heap.join(', ')}`);
      return [perSecond, missing];
    });
  if (rows.includes('postgres'))
    figures.push(...(await acrossProcesses('postgres', () => emptyDatabase(port), options, print)));
  if (rows.includes('scale'))
    figures.push(await withLog(port, quorate, (site) => measureScale(site, events, sample, options.runs)));
  return figures;
}

/** Replays the last events of the log, and does so again when it has ten times the size. */
async function measureScale(site: Site, events: number, sample: number, runs: number): Promise<Figure> {
  const samples = new Map<string, number[]>();
  for (const [from, to] of [
    [0, events],
    [events, 10 * events],
  ] as const) {
    await fill(site, from, to);
    const rates: number[] = [];
    for (let run = 0; run < runs; run++) rates.push((await measureReplay(site, to - sample, to, 30_000)).perSecond);
    samples.set(`Quorate, ${count(to)} stored`, rates);
  }
  const targets = { [[...samples.keys()][1]!]: 0.8 };
  return { label: `three groups read ${count(sample)} events`, unit: 'events/s', better: 'higher', samples, targets };
}

async function emptyRedis(port: number): Promise<string> {
  const url = `redis://127.0.0.1:${port}`;
  const client = new Redis(url);
  await client.flushall();
  await client.quit();
  return url;
}

/** The rows in which one group consumes in another process. */
function acrossProcesses(
  server: Implementation['server'],
  emptyServer: () => Promise<string>,
  { runs, short }: StreamBenchOptions,
  print: Print,
): Promise<readonly Figure[]> {
  const { timing, latencies } = short ? SHORT : FULL;
  const isRedis = server === 'redis';
  const name = isRedis ? 'Redis' : 'PostgreSQL';
  const loads: Record<string, Load> = {
    [`${CALLERS} callers`]: { callers: CALLERS, size: 1 },
    'batches of 500': { callers: 1, size: 500 },
    ...(!isRedis && { [`${CALLERS} callers in transactions`]: { callers: CALLERS, size: 1, isTransactional: true } }),
  };
  const deliveries: Record<string, readonly [pauseMs: number, isTransactional: boolean]> = {
    'back to back': [0, false],
    'after a pause': [25, false],
    ...(!isRedis && { 'in a transaction': [25, true] }),
  };
  const measures: Measure[] = [
    ...Object.keys(loads).map((load) => rate(`${name}, two processes: ${load}`, 1)),
    missingIn(`${name}, two processes`),
    ...Object.keys(deliveries).map(
      (how): Measure => ({ label: `${name}: from append to handler, ${how}`, unit: 'ms', better: 'lower' }),
    ),
  ];
  const measure = async (implementation: Implementation): Promise<number[]> => {
    const pair = await Pair.start(implementation, await emptyServer());
    const rates: [number, number][] = [];
    for (const load of Object.values(loads)) rates.push(await pair.rate(load, timing));
    const times: number[] = [];
    for (const [pauseMs, isTransactional] of Object.values(deliveries))
      times.push(await pair.latency(pauseMs === 0 ? 5 * latencies : latencies, pauseMs, isTransactional));
    await pair.stop();
    return [...rates.map(([perSecond]) => perSecond), rates.at(-1)![1], ...times];
  };
  const implementations = IMPLEMENTATIONS.filter((each) => each.server === server);
  return measureAlternating(runs, measures, implementations, measure, print);
}

export async function benchStreams(options: StreamBenchOptions, print: Print): Promise<number> {
  const unknown = options.only.find((name) => !ROWS.includes(name));
  if (unknown !== undefined) {
    print(`bench: --only accepts ${ROWS.join(', ')}, got ${unknown}`);
    return 2;
  }
  const rows = options.only.length > 0 ? options.only : ROWS;
  if (PEERS_FOLDER === undefined)
    print(
      'Without peers on PostgreSQL: set QUORATE_STREAM_PEERS to a folder in which @event-driven-io/emmett-postgresql and @eventide/message-db are installed',
    );
  const figures: Figure[] = [];
  const postgres = rows.some((row) => row !== 'redis') ? await startPostgres() : undefined;
  if (postgres !== undefined)
    figures.push(...(await onPostgres(postgres.port, options, rows, print).finally(() => postgres.stop())));
  const redis = rows.includes('redis') ? await startRedis() : undefined;
  if (redis !== undefined) {
    figures.push(...(await acrossProcesses('redis', () => emptyRedis(redis.port), options, print)));
    await redis.stop();
  }
  if (figures.length > 0) print(`\n${table(figures)}`);
  if ((postgres ?? redis) === undefined) print('Neither PostgreSQL nor Redis is installed');
  return (postgres ?? redis) === undefined ? 2 : 0;
}
