/** `dnsperf` asks each server for the same records, with EDNS, so that all return the same number of answers. */
import { execFile } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../cleanup.ts';
import { freePorts } from '../core/free-ports.ts';
import { findProgram, Process } from '../core/processes.ts';
import type { Figure } from '../core/report.ts';
import { type Measure, measureAlternating } from '../engines/measure.ts';
import type { GroupOptions, Print } from './group.ts';
import { addressOf, HOST, type Registry, SERVICES, startConsul, startQuorate, untilSuccess } from './registries.ts';

type DnsServer = Omit<Registry, 'httpPort'>;

const QUERIES = [
  ['small', 'A'],
  ['small', 'SRV'],
  ['large', 'A'],
] as const;
const TARGETS: Readonly<Record<string, number>> = { Consul: 2, CoreDNS: 1 };

export async function measureDns({ runs, short }: GroupOptions, print: Print): Promise<readonly Figure[]> {
  const [dnsperf, consul, coredns] = ['dnsperf', 'consul', 'coredns'].map(findProgram);
  if (dnsperf === undefined || consul === undefined || coredns === undefined) {
    print('Skipping DNS: it needs dnsperf, consul and coredns');
    return [];
  }
  const directory = temporaryDirectory('quorate-dns-');
  const servers: DnsServer[] = [
    await startConsul(consul),
    await startCoreDns(coredns, directory),
    await startQuorate(),
  ];
  const measure = async ({ dnsPort }: DnsServer, seconds = short ? 0.5 : 1): Promise<number[]> => {
    const rates: number[] = [];
    for (const [service, type] of QUERIES) {
      const file = join(directory, 'queries.txt');
      writeFileSync(file, `${service}.service.consul ${type}\n`.repeat(1000));
      const flags = ['-s', HOST, '-p', dnsPort, '-d', file, '-l', seconds, '-e', '-q', 64, '-t', 1];
      const { stdout } = await promisify(execFile)(dnsperf, flags.map(String));
      if (!/NOERROR \d+ \(100.00%\)/.test(stdout)) throw new Error(`queries failed:\n${stdout}`);
      rates.push(Number(/Queries per second:\s+([\d.]+)/.exec(stdout)![1]));
    }
    return rates;
  };
  // Warm up the caches and the JIT compiler.
  for (const server of servers) await measure(server, 0.3);
  const measures = QUERIES.map(
    ([service, type]): Measure => ({
      label: `DNS: ${SERVICES[service]} ${type} records`,
      unit: 'queries/s',
      better: 'higher',
    }),
  );
  const figures = await measureAlternating(runs, measures, servers, (server) => measure(server), print);
  await Promise.all(servers.map(({ server }) => server.end('SIGKILL')));
  // A figure has one baseline, so each peer gets its own.
  return figures.flatMap((figure) =>
    Object.entries(TARGETS).map(([peer, target]) => ({
      ...figure,
      samples: new Map([peer, 'Quorate'].map((name) => [name, figure.samples.get(name)!])),
      targets: { Quorate: target },
    })),
  );
}

/** Serves the same records from a zone file. */
async function startCoreDns(program: string, directory: string): Promise<DnsServer> {
  const [dnsPort] = (await freePorts(1)) as [number];
  const records = Object.entries(SERVICES).flatMap(([service, count]) =>
    Array.from({ length: count }, (_, at) => [
      `${service}.service 0 IN A ${addressOf(at)}`,
      `${service}.service 0 IN SRV 1 1 80 ${service}-${at}.addr.dc1`,
      `${service}-${at}.addr.dc1 0 IN A ${addressOf(at)}`,
    ]).flat(),
  );
  const [zone, file] = [join(directory, 'consul.zone'), join(directory, 'Corefile')];
  writeFileSync(zone, ['$ORIGIN consul.', '@ 0 IN SOA ns hostmaster 1 3600 600 86400 0', ...records, ''].join('\n'));
  writeFileSync(file, `consul:${dnsPort} {\n  bind ${HOST}\n  file ${zone}\n}\n`);
  const server = new Process(program, ['-quiet', '-conf', file]);
  server.start();
  const resolver = new Resolver();
  resolver.setServers([`${HOST}:${dnsPort}`]);
  await untilSuccess(() => resolver.resolve4('small.service.consul'));
  return { name: 'CoreDNS', server, dnsPort };
}
