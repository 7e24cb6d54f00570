/**
 * `wrk` sends keep-alive requests through each proxy to one backend. The load, the proxy and the backend may share
 * cores, so throughput is counted per second of the proxy's own CPU time.
 */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../cleanup.ts';
import { freePorts } from '../core/free-ports.ts';
import { cpuSeconds, findProgram, Process, residentBytes } from '../core/processes.ts';
import type { Figure } from '../core/report.ts';
import { type Measure, measureAlternating } from '../engines/measure.ts';
import type { GroupOptions, Print } from './group.ts';
import { nodeServer, started } from './http-servers.ts';

const MEASURES: readonly Measure[] = [
  { label: 'Proxy: 100-byte responses', unit: 'requests/s per core', better: 'higher', target: 1 },
  { label: 'Proxy: 64 KiB responses', unit: 'requests/s per core', better: 'higher', target: 1 },
  { label: 'Proxy: memory', unit: 'MiB', better: 'lower' },
];

interface Contender {
  readonly name: string;
  readonly port: number;
  readonly server: Process;
}

export async function measureProxy({ runs, short }: GroupOptions, print: Print): Promise<readonly Figure[]> {
  const [wrk, haproxy] = [findProgram('wrk'), findProgram('haproxy')];
  if (wrk === undefined) {
    print('Skipping the proxy: wrk is not installed');
    return [];
  }
  const [backendPort, first, second, third] = (await freePorts(4)) as [number, number, number, number];
  const backend = await started(nodeServer('backend', backendPort), backendPort);
  const contenders: Contender[] = [
    { name: '@fastify/http-proxy', port: first, server: nodeServer('fastify', first, backendPort) },
    { name: 'Quorate', port: second, server: nodeServer('quorate', second, backendPort) },
    ...(haproxy === undefined
      ? []
      : [{ name: 'HAProxy', port: third, server: haproxyOn(haproxy, third, backendPort) }]),
  ];
  const perCore = async ({ port, server }: Contender, path: string, seconds: number): Promise<number> => {
    const before = cpuSeconds([server.pid!]);
    const { stdout } = await promisify(execFile)(wrk, [
      '-t1',
      '-c32',
      `-d${seconds}s`,
      `http://127.0.0.1:${port}${path}`,
    ]);
    if (/Non-2xx|Socket errors/.test(stdout)) throw new Error(`requests failed:\n${stdout}`);
    return Number(/(\d+) requests in/.exec(stdout)![1]) / (cpuSeconds([server.pid!]) - before);
  };
  const seconds = short ? 1 : 2;
  for (const contender of contenders) {
    await started(contender.server, contender.port);
    // Warm up the JIT compiler.
    for (const path of ['/', '/large']) await perCore(contender, path, short ? 1 : 4);
  }
  const measure = async (contender: Contender): Promise<number[]> => [
    await perCore(contender, '/', seconds),
    await perCore(contender, '/large', seconds),
    residentBytes([contender.server.pid!]) / 2 ** 20,
  ];
  const figures = await measureAlternating(runs, MEASURES, contenders, measure, print);
  await Promise.all([backend, ...contenders.map(({ server }) => server)].map((server) => server.end('SIGKILL')));
  return figures;
}

function haproxyOn(program: string, port: number, backendPort: number): Process {
  const file = join(temporaryDirectory('quorate-haproxy-'), 'haproxy.cfg');
  const lines = [
    ...['global', 'nbthread 1', 'maxconn 1000'],
    ...['defaults', 'mode http', 'option forwardfor', 'http-reuse always'],
    ...['timeout connect 2s', 'timeout client 60s', 'timeout server 60s'],
    ...['listen proxy', `bind 127.0.0.1:${port}`, `server backend 127.0.0.1:${backendPort}`],
  ];
  writeFileSync(file, `${lines.join('\n')}\n`);
  return new Process(program, ['-db', '-f', file]);
}
