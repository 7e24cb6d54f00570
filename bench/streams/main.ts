/** Compares event streams with message-db and Emmett on PostgreSQL, and with Redis's own streams. */
import { againstBestPeer, type Figure, table } from '../core/report.ts';
import { type Measure, measureAlternating } from '../engines/measure.ts';
import { startPostgres, startRedis } from '../engines/servers.ts';
import { CONTENDERS, type Contender, PEERS_FOLDER, quorate } from './contenders.ts';
import { CALLERS, measureAppends, measureLatency, measureReplay, type Site, withLog } from './on-postgres.ts';
import { measureOnRedis, REDIS_CONTENDERS } from './on-redis.ts';

export interface StreamBenchOptions {
  readonly runs: number;
  readonly short: boolean;
  readonly only: readonly string[];
}

type Print = (text: string) => void;

const ROWS = ['append', 'replay', 'scale', 'latency', 'redis'];
const FULL = {
  forMs: 1000,
  events: 1_000_000,
  sample: 200_000,
  replayMaxMs: 15_000,
  latencies: 60,
  redisEvents: 50_000,
};
const SHORT = { forMs: 300, events: 48_000, sample: 16_000, replayMaxMs: 3000, latencies: 20, redisEvents: 10_000 };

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
  const { forMs, events, sample, replayMaxMs, latencies } = options.short ? SHORT : FULL;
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
        measureAppends(site, isTransactional, forMs),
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
  if (rows.includes('latency')) {
    const [plain, within] = await withLog(port, quorate, (site) => measureLatency(site, latencies));
    print(
      `From commit to the handler in another process: median ${plain!.toFixed(1)} ms, or ${within!.toFixed(1)} ms after a transaction (target: under 10)`,
    );
  }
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
    const label = `Redis: ${CALLERS} callers append, and one group consumes`;
    const measures: Measure[] = [
      rate(label, 1),
      missingIn(label),
      { label: `${label}: client CPU`, unit: 'µs', better: 'lower' },
    ];
    const { redisEvents } = options.short ? SHORT : FULL;
    figures.push(
      ...(await measureAlternating(
        options.runs,
        measures,
        REDIS_CONTENDERS,
        (each) => measureOnRedis(redis.port, each, redisEvents),
        print,
      )),
    );
    await redis.stop();
  }
  if (figures.length > 0) print(`\n${table(figures)}`);
  if ((postgres ?? redis) === undefined) print('Neither PostgreSQL nor Redis is installed');
  return (postgres ?? redis) === undefined ? 2 : 0;
}
