/** Compares the queue on three Quorate nodes with BullMQ on a Redis that also syncs each write before it replies. */
import { Redis } from 'ioredis';
import { QuorateCluster } from '../core/quorate-cluster.ts';
import type { Figure } from '../core/report.ts';
import { type Measure, measureAlternating, type Timing } from '../engines/measure.ts';
import { CONTENDERS, type Contender, type QueueClient } from './contenders.ts';
import { Site } from './site.ts';
import { addsPerSecond, BULK, CALLERS, measureAdding, measureDrain, measureLatency, type Rig } from './workloads.ts';

export interface ClusterBenchOptions extends Omit<Rig, 'site'>, Timing {
  readonly runs: number;
  /** Of these, `drain`, `add`, `put` and `latency` are measured. */
  readonly rows: readonly string[];
  readonly jobs: number;
}

const ADDING = [
  'adding one at a time',
  `adding singly, ${CALLERS} callers`,
  `adding ${BULK.toLocaleString('en-US')} at a time`,
];

/** Starts a new cluster for each measurement, because deleted jobs would stay in its history. */
class ClusterSite {
  readonly kind = 'cluster';
  address = { port: 0, database: '' };

  async withEmptyQueue<T>(contender: Contender, measure: (client: QueueClient) => Promise<T>): Promise<T> {
    const cluster = await QuorateCluster.start(undefined, 3, contender.checkout);
    try {
      this.address = { port: cluster.native[await cluster.leader()]!.port, database: '' };
      const client = await contender.open(this.address);
      return await measure(client).finally(() => client.close());
    } finally {
      await cluster.stop();
    }
  }

  async analyze(): Promise<void> {}
}

/** Returns undefined if Redis is not installed. */
export async function benchCluster(options: ClusterBenchOptions): Promise<readonly Figure[] | undefined> {
  const { runs, rows, jobs, forMs, workers, print } = options;
  const redis = await Site.start('Redis');
  if (redis === undefined) return undefined;
  const admin = new Redis(redis.address.port, '127.0.0.1');
  await admin.config('SET', 'appendfsync', 'always');
  await admin.quit();

  const contenders = CONTENDERS.filter(({ name, server }) => name === 'BullMQ' || server === 'cluster');
  const cluster = new ClusterSite();
  const figures: Figure[] = [];
  const compare = async (measures: Measure[], measure: (rig: Rig, contender: Contender) => Promise<number[]>) => {
    const onItsSite = (contender: Contender): Promise<number[]> =>
      measure({ site: contender.server === 'cluster' ? cluster : redis, workers, print }, contender);
    figures.push(...(await measureAlternating(runs, measures, contenders, onItsSite, print)));
  };
  const rate = (label: string): Measure => ({ label: `Cluster: ${label}`, unit: 'jobs/s', better: 'higher' });

  if (rows.includes('drain'))
    await compare(
      [{ ...rate(`draining ${jobs.toLocaleString('en-US')} jobs`), target: 1.2 }],
      async (rig, contender) => [await measureDrain(rig, contender, { jobs })],
    );
  if (rows.includes('add')) await compare(ADDING.map(rate), (rig, contender) => measureAdding(rig, contender, options));
  if (rows.includes('put'))
    for (const contender of contenders.filter(({ server }) => server === 'cluster'))
      await cluster.withEmptyQueue(contender, async (client) => {
        const sides = [
          { name: 'put', write: (number: number) => client.put!(`key-${number}`, JSON.stringify({ number })) },
          { name: contender.name, write: (number: number) => client.add({ data: { number } }) },
        ];
        const measure = { ...rate('adding one at a time, against a put'), target: 0.7 };
        const each = async ({ write }: (typeof sides)[number]) => [await addsPerSecond(1, options, write)];
        figures.push(...(await measureAlternating(runs, [measure], sides, each, print)));
      });
  if (rows.includes('latency'))
    await compare([{ label: 'Cluster: from add to the handler', unit: 'ms', better: 'lower' }], async (rig, each) => [
      await measureLatency(rig, each, 2 * forMs),
    ]);
  await redis.stop();
  return figures;
}
