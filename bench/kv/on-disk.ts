/** Ascending bulk loads into one node on `lmdb`. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, connect } from '@quorate/cluster/client';
import { createNodeEnv } from '@quorate/env/node';
import { removeDirectory, temporaryDirectory } from '../cleanup.ts';
import { freePorts } from '../core/free-ports.ts';
import { Process, pause, quorateScript } from '../core/processes.ts';
import { inBatches } from './contender.ts';

const MIB = 1024 ** 2;
/** The default of `kvRangeBytes`. */
const RANGE_BYTES = 64 * MIB;
const RECORD_BYTES = 1000;
const RECORDS_PER_COMMIT = 500;
/** Less than half a range, so that no range that was split in advance splits again. */
const RECORDS_PER_RANGE = 30_000;
const STATUS_EVERY_MS = 100;
/** The restart ends when this many evenly spread records have been read, which is more than one per range. */
const PROBES = 1000;

interface Loaded {
  readonly megabytesPerSecond: number;
  readonly largestBytes: number;
}

/** A module that makes the node append its heap size to a file, several times a second. */
const heapRecorder = (file: string): string =>
  `data:text/javascript,${encodeURIComponent(
    `import { appendFileSync } from 'node:fs';
    setInterval(() => appendFileSync(${JSON.stringify(file)}, process.memoryUsage().heapUsed + '\\n'), 250).unref();`,
  )}`;

/** Loads one node with far more data than its heap may hold, then kills and restarts it. */
export function benchOnDisk(short: boolean, print: (text: string) => void): Promise<void> {
  const records = short ? 200_000 : 5_000_000;
  return withNode(async (client, node, heapFile) => {
    const { megabytesPerSecond, largestBytes } = await load(client, records, print);
    await node.end('SIGKILL');
    const keys = Array.from({ length: PROBES }, (_, i) => ['records', Math.floor((i * records) / PROBES)]);
    const restartSeconds = await secondsOf(async () => {
      node.start();
      const entries = await client.kv().getMany(keys);
      if (entries.some(({ value }) => value === null)) throw new Error('a record is missing after the restart');
    });
    const { ranges } = await client.ranges.status();
    const heapMiB = Math.max(...readFileSync(heapFile, 'utf8').trim().split('\n').map(Number)) / MIB;
    print(
      `\n| ${(records * RECORD_BYTES) / 1e9} GB on lmdb, in ${ranges.length} ranges | Result | Target |\n|---|--:|---|`,
    );
    print(`| Loading | ${Math.round(megabytesPerSecond)} MB/s | |`);
    print(largestRangeRow(largestBytes));
    print(`| Largest heap | ${Math.round(heapMiB)} MiB | 512 MiB ${verdict(heapMiB < 512)} |`);
    print(`| Restart after kill -9 | ${restartSeconds.toFixed(1)} s | 10 s ${verdict(restartSeconds < 10)} |`);
  });
}

/** Compares a load that has to split its ranges with the same load into ranges that were split in advance. */
export async function benchBulkLoad(short: boolean, print: (text: string) => void): Promise<void> {
  const records = short ? 200_000 : 1_000_000;
  const splitting = await withNode((client) => load(client, records));
  const prepared = await withNode(async (client) => {
    for (let record = RECORDS_PER_RANGE; record < records; record += RECORDS_PER_RANGE)
      await client.ranges.split(['records', record]);
    return load(client, records);
  });
  const ratio = splitting.megabytesPerSecond / prepared.megabytesPerSecond;
  print(`\n| Ascending load of ${(records * RECORD_BYTES) / 1e9} GB on lmdb | Result | Target |\n|---|--:|---|`);
  print(`| Ranges split in advance | ${Math.round(prepared.megabytesPerSecond)} MB/s | |`);
  const rate = `${Math.round(splitting.megabytesPerSecond)} MB/s, ${ratio.toFixed(2)}×`;
  print(`| Ranges split by the load | ${rate} | 0.7× ${verdict(ratio >= 0.7)} |`);
  print(largestRangeRow(splitting.largestBytes));
}

const verdict = (isReached: boolean): string => (isReached ? 'reached' : 'missed');

function largestRangeRow(sizeBytes: number): string {
  const target = `${(2 * RANGE_BYTES) / MIB} MiB ${verdict(sizeBytes <= 2 * RANGE_BYTES)}`;
  return `| Largest range during the load | ${Math.round(sizeBytes / MIB)} MiB | ${target} |`;
}

async function withNode<T>(work: (client: Client, node: Process, heapFile: string) => Promise<T>): Promise<T> {
  const directory = temporaryDirectory('quorate-bench-');
  const heapFile = join(directory, 'heap');
  const [port, httpPort, etcdPort] = (await freePorts(3)).map(String) as [string, string, string];
  const node = new Process(process.execPath, [
    ...['--max-old-space-size=512', '--import', heapRecorder(heapFile), quorateScript, 'serve', '--name', 'n1'],
    ...['--data-dir', join(directory, 'n1'), '--kv-storage', 'lmdb', '--log-level', 'error'],
    ...['--port', port, '--http-port', httpPort, '--etcd-port', etcdPort, '--initial-cluster', `n1=127.0.0.1:${port}`],
  ]);
  using env = createNodeEnv({ log: { level: 'error' } });
  node.start();
  try {
    await using client = await connect({ env, endpoints: `127.0.0.1:${port}`, timeoutMs: 120_000 });
    // The first use starts the store, which is not part of the load.
    await client.kv().get(['records', 0]);
    return await work(client, node, heapFile);
  } finally {
    await node.end('SIGKILL');
    removeDirectory(directory);
  }
}

async function load(client: Client, records: number, print?: (text: string) => void): Promise<Loaded> {
  const value = randomBytes(RECORD_BYTES);
  let largestBytes = 0;
  let isLoading = true;
  const watchSizes = async (): Promise<void> => {
    for (; isLoading; await pause(STATUS_EVERY_MS)) {
      const { ranges } = await client.ranges.status();
      largestBytes = Math.max(largestBytes, ...ranges.map(({ sizeBytes }) => sizeBytes));
    }
  };
  const write = (): Promise<void> =>
    inBatches(0, records, RECORDS_PER_COMMIT, (batch) => {
      if (batch[0]! % (records / 10) === 0) print?.(`loading record ${batch[0]} of ${records}`);
      return batch.reduce((atomic, record) => atomic.set(['records', record], value), client.kv().atomic()).commit();
    }).finally(() => {
      isLoading = false;
    });
  const [seconds] = await Promise.all([secondsOf(write), watchSizes()]);
  return { megabytesPerSecond: (records * RECORD_BYTES) / 1e6 / seconds, largestBytes };
}

async function secondsOf(work: () => Promise<void>): Promise<number> {
  const began = performance.now();
  await work();
  return (performance.now() - began) / 1000;
}
