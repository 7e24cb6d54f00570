/** Loads one node on `lmdb` with far more data than its heap may hold, then kills and restarts it. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, connect } from '@quorate/cluster/client';
import { createNodeEnv } from '@quorate/env/node';
import { removeDirectory, temporaryDirectory } from '../cleanup.ts';
import { freePorts } from '../core/free-ports.ts';
import { Process, quorateScript } from '../core/processes.ts';
import { inBatches } from './contender.ts';

const RECORD_BYTES = 1000;
const RECORDS_PER_COMMIT = 500;
/** The restart ends when this many evenly spread records have been read, which is more than one per range. */
const PROBES = 1000;

/** A module that makes the node append its heap size to a file, several times a second. */
const heapRecorder = (file: string): string =>
  `data:text/javascript,${encodeURIComponent(
    `import { appendFileSync } from 'node:fs';
    setInterval(() => appendFileSync(${JSON.stringify(file)}, process.memoryUsage().heapUsed + '\\n'), 250).unref();`,
  )}`;

export async function benchOnDisk(short: boolean, print: (text: string) => void): Promise<void> {
  const records = short ? 200_000 : 5_000_000;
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
    const loadSeconds = await secondsOf(() => load(client, records, print));
    await node.end('SIGKILL');
    const keys = Array.from({ length: PROBES }, (_, i) => ['records', Math.floor((i * records) / PROBES)]);
    const restartSeconds = await secondsOf(async () => {
      node.start();
      const entries = await client.kv().getMany(keys);
      if (entries.some(({ value }) => value === null)) throw new Error('a record is missing after the restart');
    });
    const { ranges } = await client.ranges.status();
    const heapMiB = Math.max(...readFileSync(heapFile, 'utf8').trim().split('\n').map(Number)) / 1024 ** 2;
    print(
      `\n| ${(records * RECORD_BYTES) / 1e9} GB on lmdb, in ${ranges.length} ranges | Result | Target |\n|---|--:|---|`,
    );
    print(`| Loading | ${Math.round((records * RECORD_BYTES) / 1e6 / loadSeconds)} MB/s | |`);
    print(`| Largest heap | ${Math.round(heapMiB)} MiB | 512 MiB ${heapMiB < 512 ? 'reached' : 'missed'} |`);
    print(
      `| Restart after kill -9 | ${restartSeconds.toFixed(1)} s | 10 s ${restartSeconds < 10 ? 'reached' : 'missed'} |`,
    );
  } finally {
    await node.end('SIGKILL');
    removeDirectory(directory);
  }
}

function load(client: Client, records: number, print: (text: string) => void): Promise<void> {
  const value = randomBytes(RECORD_BYTES);
  return inBatches(0, records, RECORDS_PER_COMMIT, (batch) => {
    if (batch[0]! % (records / 10) === 0) print(`loading record ${batch[0]} of ${records}`);
    return batch.reduce((atomic, record) => atomic.set(['records', record], value), client.kv().atomic()).commit();
  });
}

async function secondsOf(work: () => Promise<void>): Promise<number> {
  const began = performance.now();
  await work();
  return (performance.now() - began) / 1000;
}
