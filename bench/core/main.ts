/**
 * Compares a Quorate cluster with etcd. Each runs as three processes on loopback and fsyncs before every
 * acknowledgement. The same load generator alternates between them for several runs.
 */
import { type CheckPerf, checkPerf } from './check-perf.ts';
import { EtcdCluster } from './etcd-cluster.ts';
import { EtcdContender } from './etcd-contender.ts';
import { fill, getOf, leaderDowntime, pageOf, putOf, throughput, watchFanOut } from './loads.ts';
import { NativeContender } from './native-contender.ts';
import { findProgram, residentBytes } from './processes.ts';
import { QuorateCluster } from './quorate-cluster.ts';
import { rates, type Side } from './rates.ts';
import { type Figure, table } from './report.ts';

export interface CoreBenchOptions {
  readonly runs: number;
  /** `writes` measures only writes with 1,000 in flight. Empty for everything. */
  readonly only: readonly string[];
  readonly seconds: number;
  readonly gapRounds: number;
  readonly watchers: number;
  readonly fillKeys: number;
  /** The numbers of stored keys at which paged reads are measured, in ascending order. */
  readonly pageKeys: readonly number[];
  /** Whether to run `etcdctl check perf`, which takes a minute per cluster. */
  readonly checkPerf: boolean;
}

const ETCD = 'etcd';
const GATEWAY = 'Quorate, etcd protocol';
const NATIVE = 'Quorate, native';
const WRITE_TARGETS = { [GATEWAY]: 4, [NATIVE]: 6 };

/** Runs the benchmark and returns the exit status, which is 2 if etcd is not installed. */
export async function benchCore(options: CoreBenchOptions, print: (text: string) => void): Promise<number> {
  const unknown = options.only.find((group) => group !== 'writes');
  if (unknown !== undefined) {
    print(`bench: --only takes writes, not ${unknown}`);
    return 2;
  }
  const program = findProgram('etcd');
  if (program === undefined) {
    print('bench core: etcd is not installed (on Debian: apt-get install etcd-server)');
    return 2;
  }
  const figures: Figure[] = [];
  // Paged reads use fresh clusters, because their million keys would distort the other measurements.
  for (const part of options.only.length > 0 ? [concurrentWrites] : [measure, pages]) {
    const etcd = await EtcdCluster.start(program);
    const quorate = await QuorateCluster.start();
    try {
      figures.push(...(await part(etcd, quorate, options, print)));
    } finally {
      await Promise.all([etcd.stop(), quorate.stop()]);
    }
  }
  print(
    `\nThree local processes per cluster, fsync before every acknowledgement, 256-byte values, ${options.runs} alternating runs.\n`,
  );
  print(table(figures));
  return 0;
}

async function connectAll(etcd: EtcdCluster, quorate: QuorateCluster): Promise<Side[]> {
  const gateway = quorate.etcd[await quorate.leader()]!;
  return [
    { name: ETCD, cluster: etcd, contender: await EtcdContender.connect(ETCD, etcd.addresses[await etcd.leader()]!) },
    { name: GATEWAY, cluster: quorate, contender: await EtcdContender.connect(GATEWAY, gateway) },
    { name: NATIVE, cluster: quorate, contender: await NativeContender.connect(NATIVE, quorate.native) },
  ];
}

async function concurrentWrites(
  etcd: EtcdCluster,
  quorate: QuorateCluster,
  options: CoreBenchOptions,
  print: (text: string) => void,
): Promise<Figure[]> {
  const sides = await connectAll(etcd, quorate);
  for (const { cluster, contender } of sides) await throughput(cluster, putOf(contender), 100, 1);
  const figures = await rates('writes, 1,000 in flight', sides, putOf, 1000, options, print, WRITE_TARGETS);
  for (const { contender } of sides) await contender.close();
  return figures;
}

/** Measures paged reads. The cost of a page should not depend on the total number of keys. */
async function pages(
  etcd: EtcdCluster,
  quorate: QuorateCluster,
  options: CoreBenchOptions,
  print: (text: string) => void,
): Promise<Figure[]> {
  const sides = await connectAll(etcd, quorate);
  const figures: Figure[] = [];
  let have = 0;
  for (const count of options.pageKeys) {
    for (const { name, contender } of sides) if (name !== GATEWAY) await fill(contender, count, have);
    have = count;
    const label = `pages of 100 keys out of ${count.toLocaleString('en-US')}`;
    figures.push(...(await rates(label, sides, pageOf(count), 10, options, print)));
  }
  for (const { contender } of sides) await contender.close();
  return figures;
}

async function measure(
  etcd: EtcdCluster,
  quorate: QuorateCluster,
  options: CoreBenchOptions,
  print: (text: string) => void,
): Promise<Figure[]> {
  const sides = await connectAll(etcd, quorate);
  // Measure memory first, before the other workloads add their keys.
  const memory = await memoryAfterFill(sides, options, print);
  for (const { cluster, contender } of sides) await throughput(cluster, putOf(contender), 100, 1);
  const figures = [
    ...(await rates('writes, one at a time', sides, putOf, 1, options, print, { [NATIVE]: 1.2 })),
    ...(await rates('writes, 100 in flight', sides, putOf, 100, options, print)),
    ...(await rates('writes, 1,000 in flight', sides, putOf, 1000, options, print, WRITE_TARGETS)),
    ...(await rates('linearizable reads, 100 in flight', sides, getOf, 100, options, print)),
    ...(await rates('linearizable reads, 1,000 in flight', sides, getOf, 1000, options, print)),
    await fanOut(sides, options, print),
  ];
  for (const { contender } of sides) await contender.close();
  const perf = options.checkPerf ? await etcdctlLoad(etcd, quorate, print) : [];
  return [...figures, ...perf, memory, await gaps(etcd, quorate, options, print)];
}

async function etcdctlLoad(
  etcd: EtcdCluster,
  quorate: QuorateCluster,
  print: (text: string) => void,
): Promise<Figure[]> {
  const results = new Map<string, CheckPerf>();
  for (const [name, addresses] of [
    [ETCD, etcd.addresses],
    [GATEWAY, quorate.etcd],
  ] as const) {
    let result: CheckPerf | undefined;
    try {
      result = await checkPerf(addresses);
    } catch (error) {
      print(`etcdctl check perf: ${name}: skipped: ${(error as Error).message}`);
      return [];
    }
    if (result === undefined) {
      print('etcdctl check perf: skipped because etcdctl is not installed (on Debian: apt-get install etcd-client)');
      return [];
    }
    results.set(name, result);
    print(`etcdctl check perf: ${name}: ${result.writesPerSecond} writes/s, slowest ${result.slowestMs.toFixed(0)} ms`);
  }
  const pick = (read: (one: CheckPerf) => number): Map<string, number[]> =>
    new Map([...results].map(([name, one]) => [name, [read(one)]]));
  const writes = pick(({ writesPerSecond }) => writesPerSecond);
  return [
    { label: 'etcdctl check perf, 1,000 clients paced at 15,000/s', unit: '/s', better: 'higher', samples: writes },
    { label: '… slowest request', unit: 'ms', better: 'lower', samples: pick(({ slowestMs }) => slowestMs) },
  ];
}

async function fanOut(
  sides: readonly Side[],
  options: CoreBenchOptions,
  print: (text: string) => void,
): Promise<Figure> {
  const samples = new Map<string, number[]>(sides.map(({ name }) => [name, []]));
  for (let run = 0; run < options.runs; run++) {
    for (const { name, contender } of sides) {
      const ms = await watchFanOut(contender, options.watchers, 60);
      samples.get(name)!.push(ms);
      print(`watch fan-out to ${options.watchers}: ${name}: ${ms.toFixed(1)} ms`);
    }
  }
  return { label: `time to notify ${options.watchers} watchers`, unit: 'ms', better: 'lower', samples };
}

async function memoryAfterFill(
  sides: readonly Side[],
  options: CoreBenchOptions,
  print: (text: string) => void,
): Promise<Figure> {
  const samples = new Map<string, number[]>();
  for (const { name, cluster, contender } of sides) {
    if (name === GATEWAY) continue;
    await fill(contender, options.fillKeys);
    const mebibytes = residentBytes(cluster.pids) / 1024 ** 2;
    samples.set(name, [mebibytes]);
    print(`resident memory after ${options.fillKeys} keys: ${name}: ${mebibytes.toFixed(0)} MiB`);
  }
  return {
    label: `memory of the largest process after ${options.fillKeys} keys`,
    unit: 'MiB',
    better: 'lower',
    samples,
  };
}

async function gaps(
  etcd: EtcdCluster,
  quorate: QuorateCluster,
  options: CoreBenchOptions,
  print: (text: string) => void,
): Promise<Figure> {
  const samples = new Map<string, number[]>([
    [ETCD, []],
    [GATEWAY, []],
  ]);
  for (let round = 0; round < options.gapRounds; round++) {
    for (const [name, cluster, addresses] of [
      [ETCD, etcd, etcd.addresses],
      [GATEWAY, quorate, quorate.etcd],
    ] as const) {
      const ms = await leaderDowntime(cluster, (survivor) => EtcdContender.connect(name, addresses[survivor]!));
      samples.get(name)!.push(ms);
      print(`leader killed: ${name}: ${ms.toFixed(0)} ms without an acknowledged write`);
    }
  }
  return { label: 'write downtime after killing the leader', unit: 'ms', better: 'lower', samples };
}
