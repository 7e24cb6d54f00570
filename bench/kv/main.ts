/** The transactional key-value store compared with etcd and PostgreSQL, each with three replicas. */
import { randomBytes } from 'node:crypto';
import { EtcdCluster } from '../core/etcd-cluster.ts';
import { findProgram } from '../core/processes.ts';
import { QuorateCluster } from '../core/quorate-cluster.ts';
import { median } from '../core/report.ts';
import { inBatches, type KvContender, type RecordContender } from './contender.ts';
import { EtcdContender } from './etcd-contender.ts';
import { below, type LoadResult, runLoad, zipfian } from './load.ts';
import { benchBulkLoad, benchOnDisk } from './on-disk.ts';
import { PostgresContender } from './postgres-contender.ts';
import { QuorateContender } from './quorate-contender.ts';

const GROUPS: readonly string[] = ['bank', 'hot', 'ycsb', 'latency', 'load', 'disk'];
const RANGES = 16;
const HOT_ACCOUNTS = 10;
const RECORD = randomBytes(1000);

interface Size {
  readonly accounts: number;
  readonly records: number;
  readonly forMs: number;
}

interface Variant {
  readonly name: string;
  /** The ratio that the first variant should reach over this one. */
  readonly target?: number | undefined;
  operation(isOver: () => boolean): Promise<unknown>;
}

interface Workload {
  readonly label: string;
  readonly inFlight: number;
  readonly variants: readonly Variant[];
}

export async function benchKv(
  { runs, short, only }: { readonly runs: number; readonly short: boolean; readonly only: readonly string[] },
  print: (text: string) => void,
): Promise<number> {
  const unknown = only.find((group) => !GROUPS.includes(group));
  if (unknown !== undefined) {
    print(`bench: --only takes ${GROUPS.join(', ')}, not ${unknown}`);
    return 2;
  }
  if (only.includes('load')) await benchBulkLoad(short, print);
  if (only.includes('disk')) await benchOnDisk(short, print);
  if (only.length > 0 && only.every((group) => group === 'load' || group === 'disk')) return 0;
  const wants = (group: string): boolean => only.length === 0 || only.includes(group);
  const size: Size = short
    ? { accounts: 10_000, records: 1000, forMs: 600 }
    : { accounts: 100_000, records: 10_000, forMs: 1500 };
  const cleanups: (() => Promise<void>)[] = [];
  try {
    const cluster = await QuorateCluster.start();
    const quorate = await QuorateContender.connect(cluster.native);
    cleanups.push(
      () => cluster.stop(),
      () => quorate.close(),
    );
    const etcd = await startEtcd(cleanups);
    const postgres = wants('bank') || wants('hot') ? await PostgresContender.start() : undefined;
    if (postgres !== undefined) cleanups.push(() => postgres.close());
    if (etcd === undefined) print('etcd is not installed, so its rows are left out');
    const banks = [quorate, etcd, postgres].filter((each) => each !== undefined);
    const stores = [quorate, etcd].filter((each) => each !== undefined);

    print('loading the data');
    await quorate.split(size.accounts, RANGES);
    for (const each of banks) await each.openAccounts(0, wants('bank') ? size.accounts : HOT_ACCOUNTS);
    if (wants('ycsb'))
      for (const each of stores)
        await inBatches(0, size.records, 20, (records) =>
          Promise.all(records.map((record) => each.write(record, RECORD))),
        );

    const workloads = [
      ...(wants('bank')
        ? [100, 1000].map((inFlight) =>
            bank(banks, size.accounts, inFlight, { etcd: 3, postgres: inFlight === 100 ? 1.5 : 1 }),
          )
        : []),
      ...(wants('hot') ? [bank(banks, HOT_ACCOUNTS, 100, { etcd: 1, postgres: 1 })] : []),
      ...(wants('ycsb') ? ycsb(stores, size.records) : []),
      ...(wants('latency') ? [commitLatency(quorate, size.accounts)] : []),
    ];
    print(
      '\n| Workload | Implementation | Per second | Median ms | p99 ms | Longest ms | Ratio | Target |\n|---|---|--:|--:|--:|--:|--:|---|',
    );
    for (const workload of workloads) for (const line of await measure(workload, runs, size.forMs)) print(line);
    return 0;
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup();
  }
}

async function startEtcd(cleanups: (() => Promise<void>)[]): Promise<EtcdContender | undefined> {
  const program = findProgram('etcd');
  if (program === undefined) return undefined;
  const cluster = await EtcdCluster.start(program);
  const client = await EtcdContender.connect(cluster.addresses[await cluster.leader()]!);
  cleanups.push(
    () => cluster.stop(),
    () => client.close(),
  );
  return client;
}

const bank = (
  contenders: readonly KvContender[],
  accounts: number,
  inFlight: number,
  targets: { readonly etcd: number; readonly postgres: number },
): Workload => ({
  label: `Transfers among ${accounts.toLocaleString('en-US')} accounts`,
  inFlight,
  variants: contenders.map((contender) => ({
    name: contender.name,
    target: contender.name === 'etcd' ? targets.etcd : targets.postgres,
    operation(isOver) {
      const from = below(accounts);
      return contender.transfer(from, (from + 1 + below(accounts - 1)) % accounts, isOver);
    },
  })),
});

function ycsb(contenders: readonly RecordContender[], records: number): Workload[] {
  const popular = zipfian(records);
  const inserted = new Map<RecordContender, number>();
  const insert = (store: RecordContender): Promise<unknown> => {
    inserted.set(store, (inserted.get(store) ?? records - 1) + 1);
    return store.write(inserted.get(store)!, RECORD);
  };
  const mixes: Readonly<Record<string, (store: RecordContender) => Promise<unknown>>> = {
    'A, 50% updates': (store) => (below(100) < 50 ? store.write(popular(), RECORD) : store.read(popular())),
    'B, 5% updates': (store) => (below(100) < 5 ? store.write(popular(), RECORD) : store.read(popular())),
    'E, 95% scans': (store) => (below(100) < 5 ? insert(store) : store.scan(popular(), 1 + below(100))),
  };
  return Object.entries(mixes).map(([name, mix]) => ({
    label: `YCSB ${name}`,
    inFlight: 100,
    variants: contenders.map((store) => ({ name: store.name, target: 2, operation: () => mix(store) })),
  }));
}

/** With one commit in flight, half the rate is twice the latency. */
function commitLatency(quorate: QuorateContender, accounts: number): Workload {
  const width = Math.floor(accounts / RANGES);
  const commitAcross = (distance: number) => () => {
    const account = below(RANGES - 1) * width + below(width - 1);
    return quorate.writePair(account, account + distance);
  };
  return {
    label: 'Commits of two keys',
    inFlight: 1,
    variants: [
      { name: 'two ranges', operation: commitAcross(width) },
      { name: 'one range', target: 0.5, operation: commitAcross(1) },
    ],
  };
}

/** Measures the variants in alternation, and returns a table row of medians for each. */
async function measure({ label, inFlight, variants }: Workload, runs: number, forMs: number): Promise<string[]> {
  const results = variants.map((): LoadResult[] => []);
  // A process that has just started spends its first seconds compiling.
  for (const { operation } of variants) await runLoad(inFlight, forMs, operation);
  for (let run = 0; run < runs; run++)
    for (const [at, { operation }] of variants.entries()) results[at]!.push(await runLoad(inFlight, forMs, operation));
  const medianOf = (at: number, field: Exclude<keyof LoadResult, 'errors'>): number =>
    median(results[at]!.map((result) => result[field]));
  const shown = (value: number): string =>
    value >= 100 ? Math.round(value).toLocaleString('en-US') : value.toPrecision(3);
  return variants.map(({ name, target = 1 }, at) => {
    const figures = (['perSecond', 'medianMs', 'p99Ms', 'longestMs'] as const).map((field) =>
      shown(medianOf(at, field)),
    );
    const errors = results[at]!.flatMap((result) => result.errors);
    const title = errors.length === 0 ? name : `${name} (${errors.length} failed: ${errors[0]})`;
    const ratio = medianOf(0, 'perSecond') / medianOf(at, 'perSecond');
    const verdict =
      at === 0 ? ['', ''] : [`${ratio.toFixed(2)}×`, `${target}× ${ratio >= target ? 'reached' : 'missed'}`];
    return `| ${[at === 0 ? `${label}, ${inFlight.toLocaleString('en-US')} in flight` : '', title, ...figures, ...verdict].join(' | ')} |`;
  });
}
