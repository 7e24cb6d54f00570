/**
 * Measures the cost of mutual TLS on all client and peer connections. Three-node clusters with and without TLS run on
 * loopback and fsync before every acknowledgement. The same load generator alternates between them.
 */

import { removeDirectory, temporaryDirectory } from '../cleanup.ts';
import { type Certificates, makeCertificates } from '../core/certificates.ts';
import { EtcdCluster } from '../core/etcd-cluster.ts';
import { EtcdContender } from '../core/etcd-contender.ts';
import { getOf, putOf, throughput } from '../core/loads.ts';
import { NativeContender } from '../core/native-contender.ts';
import { findProgram } from '../core/processes.ts';
import { QuorateCluster } from '../core/quorate-cluster.ts';
import { rates, type Side } from '../core/rates.ts';
import { type Figure, table } from '../core/report.ts';

export interface TlsBenchOptions {
  readonly runs: number;
  readonly seconds: number;
}

/** Runs the benchmark and returns the exit status, which is 2 if etcd is not installed. */
export async function benchTls(options: TlsBenchOptions, print: (text: string) => void): Promise<number> {
  const program = findProgram('etcd');
  if (program === undefined) {
    print('bench tls: etcd is not installed (on Debian: apt-get install etcd-server)');
    return 2;
  }
  const directory = temporaryDirectory('quorate-bench-certificates-');
  const certificates = await makeCertificates(directory);
  // The first side, etcd with TLS, is the baseline for the ratios.
  const sides = [...(await start(program, certificates)), ...(await start(program, undefined))];
  try {
    const figures = await measure(sides, options, print);
    print(
      `\nThree local processes per cluster, fsync before every acknowledgement, 256-byte values, ${options.runs} alternating runs.\n`,
    );
    print(table(figures));
  } finally {
    for (const { contender } of sides) await contender.close();
    await Promise.all([...new Set(sides.map(({ cluster }) => cluster))].map((cluster) => cluster.stop()));
    removeDirectory(directory);
  }
  return 0;
}

async function start(program: string, certificates: Certificates | undefined): Promise<Side[]> {
  const etcd = await EtcdCluster.start(program, certificates);
  const quorate = await QuorateCluster.start(certificates);
  const how = certificates === undefined ? 'plain text' : 'TLS';
  const credentials = certificates?.client;
  const [ofEtcd, ofQuorate] = [etcd.addresses[await etcd.leader()]!, quorate.etcd[await quorate.leader()]!];
  const contenders = [
    await EtcdContender.connect(`etcd, ${how}`, ofEtcd, credentials),
    await EtcdContender.connect(`Quorate, etcd protocol, ${how}`, ofQuorate, credentials),
    await NativeContender.connect(`Quorate, native, ${how}`, quorate.native, credentials),
  ];
  return contenders.map((contender, at) => ({ name: contender.name, cluster: at === 0 ? etcd : quorate, contender }));
}

async function measure(
  sides: readonly Side[],
  options: TlsBenchOptions,
  print: (text: string) => void,
): Promise<Figure[]> {
  for (const { cluster, contender } of sides) await throughput(cluster, putOf(contender), 100, options.seconds / 2);
  return [
    ...(await rates('writes, one at a time', sides, putOf, 1, options, print)),
    ...(await rates('writes, 1,000 in flight', sides, putOf, 1000, options, print)),
    ...(await rates('linearizable reads, 1,000 in flight', sides, getOf, 1000, options, print)),
  ];
}
