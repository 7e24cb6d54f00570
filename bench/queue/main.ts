/** Compares the job queue with two peers each on Redis, PostgreSQL and SQLite. */
import { BASELINE } from '../checkout.ts';
import { againstBestPeer, type Figure, table } from '../core/report.ts';
import { type Measure, measureAlternating } from '../engines/measure.ts';
import { installPeers } from '../peers.ts';
import type { ServerKind } from './address.ts';
import { measureOneCaller } from './bare-driver.ts';
import { BEE_QUEUE } from './bee-queue.ts';
import { benchCluster } from './cluster.ts';
import { CONTENDERS, type Contender, SHARDED, WITH_CONTEXT, WITHOUT_STATS } from './contenders.ts';
import { Site } from './site.ts';
import { benchSqlite } from './sqlite/main.ts';
import { Workers } from './workers.ts';
import {
  BULK,
  CALLERS,
  measureAdding,
  measureDrain,
  measureLatency,
  type Rig,
  reportBacklog,
  reportLongTransaction,
} from './workloads.ts';

export interface QueueBenchOptions {
  readonly runs: number;
  readonly short: boolean;
  /** Rows and servers. Without a row, those in `USUAL_ROWS` run. Without a server, all do. */
  readonly only: readonly string[];
}

const USUAL_ROWS = ['drain', 'drain-delete', 'add', 'latency', 'keys', 'shards', 'context', 'stats'] as const;
const ROWS = [...USUAL_ROWS, 'put', 'backlog', 'long-transaction'] as const;
const SERVERS: Readonly<Record<string, ServerKind>> = { redis: 'Redis', postgres: 'PostgreSQL' };
const WORKERS = 4;
const KEYS = 1000;

const FULL = {
  jobs: 100_000,
  keyedJobs: 20_000,
  forMs: 500,
  warmUpCalls: 2000,
  backlog: 1_000_000,
  transactionMs: 600_000,
};
const SHORT = { jobs: 5000, keyedJobs: 3000, forMs: 150, warmUpCalls: 20, backlog: 50_000, transactionMs: 20_000 };

const count = (value: number): string => value.toLocaleString('en-US');

async function measureRow(
  rig: Rig,
  row: (typeof ROWS)[number],
  options: QueueBenchOptions,
): Promise<readonly Figure[]> {
  const sizes = options.short ? SHORT : FULL;
  const { jobs, keyedJobs, forMs, backlog, transactionMs } = sizes;
  const { print, site } = rig;
  const contenders = CONTENDERS.filter(
    (each) => each.server === site.kind && ![SHARDED, WITH_CONTEXT, ...WITHOUT_STATS].includes(each),
  );
  const own = contenders.find(({ name }) => name === 'Quorate')!;
  const rate = (label: string, target?: number): Measure => ({
    label: `${site.kind}: ${label}`,
    unit: 'jobs/s',
    better: 'higher',
    ...(target !== undefined && { target }),
  });
  const compare = async (
    measures: Measure[],
    measure: (contender: Contender) => Promise<number[]>,
    among = contenders,
  ) => (await measureAlternating(options.runs, measures, among, measure, print)).map(againstBestPeer);
  const drain = (label: string, target: number, peers: readonly string[], keepMs?: number) =>
    compare(
      [rate(`draining ${count(jobs)} jobs, ${label}`, target)],
      async (contender) => [await measureDrain(rig, contender, { jobs, keepMs })],
      contenders.filter(({ name }) => [...peers, own.name, BASELINE].includes(name)),
    );
  const isRedis = site.kind === 'Redis';
  switch (row) {
    // Of the peers, only pg-boss keeps completed jobs.
    case 'drain':
      return drain('keeping them', isRedis ? 2 : 1.3, ['BullMQ', 'bee-queue', 'pg-boss']);
    case 'drain-delete':
      return drain('keepMs: 0', isRedis ? 2 : 1.2, ['bee-queue', 'graphile-worker'], 0);
    case 'put':
      return [];
    case 'add': {
      const measures = [
        rate('adding one at a time', isRedis ? 0.9 : 1),
        rate(`adding singly, ${CALLERS} callers`, 1),
        rate(`adding ${count(BULK)} at a time`, 1),
      ];
      return [
        ...(await compare(measures, (contender) => measureAdding(rig, contender, sizes))),
        ...(await measureAlternating(
          options.runs,
          [rate('adding one at a time, against the bare driver')],
          [
            { name: 'bare driver', isBare: true },
            { name: 'Quorate', isBare: false },
          ],
          async ({ isBare }) => [await measureOneCaller(rig, own, isBare, sizes)],
          print,
        )),
      ];
    }
    case 'latency':
      return compare(
        [{ label: `${site.kind}: from add to the handler`, unit: 'ms', better: 'lower', target: 1 }],
        async (contender) => [await measureLatency(rig, contender, 2 * forMs)],
      );
    case 'keys': {
      const variants = [
        { name: 'without keys', jobs: keyedJobs },
        { name: `Quorate, ${count(KEYS)} keys`, jobs: keyedJobs, keys: KEYS },
        { name: `Quorate, behind ${count(jobs)} blocked jobs`, jobs: keyedJobs, blocked: jobs },
      ];
      const measures = [rate(`draining ${count(keyedJobs)} jobs`, site.kind === 'Redis' ? 0.5 : 0.7)];
      return measureAlternating(
        options.runs,
        measures,
        variants,
        async (each) => [await measureDrain(rig, own, each)],
        print,
      );
    }
    case 'shards': {
      if (site.kind !== 'Redis') return [];
      const variants = [
        { name: 'without shards', contender: own },
        { name: SHARDED.name, contender: SHARDED },
      ];
      return measureAlternating(
        options.runs,
        [rate(`draining ${count(jobs)} jobs`, 0.8)],
        variants,
        async ({ contender }) => [await measureDrain(rig, contender, { jobs })],
        print,
      );
    }
    case 'context': {
      if (site.kind !== 'PostgreSQL') return [];
      const variants = [
        { name: 'without context and around', contender: own },
        { name: WITH_CONTEXT.name, contender: WITH_CONTEXT },
      ];
      const measures = [`draining ${count(jobs)} jobs`, 'adding one at a time', `adding singly, ${CALLERS} callers`];
      return measureAlternating(
        options.runs,
        measures.map((label) => rate(`${label}, with a context`, 0.9)),
        variants,
        async ({ contender }) => [
          await measureDrain(rig, contender, { jobs }),
          ...(await measureAdding(rig, contender, sizes)).slice(0, 2),
        ],
        print,
      );
    }
    case 'stats':
      return measureAlternating(
        options.runs,
        [rate(`draining ${count(jobs)} jobs, with statistics`, 0.97)],
        [WITHOUT_STATS.find(({ server }) => server === site.kind)!, own],
        async (contender) => [await measureDrain(rig, contender, { jobs })],
        print,
      );
    case 'backlog':
      print(`${site.kind}: a backlog of ${count(backlog)} jobs`);
      await reportBacklog(rig, own, backlog);
      return [];
    case 'long-transaction':
      if (site.kind !== 'PostgreSQL') return [];
      print(`PostgreSQL: ${transactionMs / 1000} s under an open transaction`);
      await reportLongTransaction(rig, own, { forMs: transactionMs, jobsPerSecond: 500, burst: keyedJobs });
      return [];
  }
}

export async function benchQueue(options: QueueBenchOptions, print: (text: string) => void): Promise<number> {
  const known = [...ROWS, ...Object.keys(SERVERS), 'sqlite', 'cluster'];
  const unknown = options.only.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    print(`bench: --only accepts ${known.join(', ')}, got ${unknown}`);
    return 2;
  }
  const rows = ROWS.filter((row) => options.only.includes(row));
  const kinds = options.only.flatMap((name) => SERVERS[name] ?? []);
  print(`Node.js ${process.versions.node}, ${WORKERS} worker processes`);
  const figures: Figure[] = [];
  let hasServer = false;
  const isAll = kinds.length === 0 && !options.only.includes('sqlite') && !options.only.includes('cluster');
  if (isAll || kinds.includes('Redis')) installPeers([BEE_QUEUE], print);
  const workers = new Workers(WORKERS);
  for (const kind of isAll ? Object.values(SERVERS) : kinds) {
    const site = await Site.start(kind);
    if (site === undefined) {
      print(`Skipping ${kind}: it is not installed`);
      continue;
    }
    hasServer = true;
    for (const row of rows.length > 0 ? rows : USUAL_ROWS)
      figures.push(...(await measureRow({ site, workers, print }, row, options)));
    await site.stop();
  }
  if (isAll || options.only.includes('cluster')) {
    const sizes = options.short ? SHORT : FULL;
    const onCluster = await benchCluster({
      ...options,
      ...sizes,
      rows: rows.length > 0 ? rows : ['drain'],
      workers,
      print,
    });
    if (onCluster === undefined) print('Skipping the cluster: Redis, which its peer needs, is not installed');
    hasServer ||= onCluster !== undefined;
    figures.push(...(onCluster ?? []));
  }
  await workers.stop();
  if (isAll || options.only.includes('sqlite')) {
    const onSqlite = await benchSqlite({ ...options, rows: rows.length > 0 ? rows : USUAL_ROWS, print });
    hasServer ||= onSqlite !== undefined;
    figures.push(...(onSqlite ?? []).map(againstBestPeer));
  }
  if (figures.length > 0) print(`\n${table(figures)}`);
  return hasServer ? 0 : 2;
}
