/** Queries `health/service` with `wrk`, and times how long a change takes to reach many blocking queries. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { promisify } from 'node:util';
import { findProgram, pause } from '../core/processes.ts';
import type { Figure } from '../core/report.ts';
import { type Measure, measureAlternating } from '../engines/measure.ts';
import type { GroupOptions, Print } from './group.ts';
import { HOST, type Registry, register, startConsul, startQuorate } from './registries.ts';

const WATCHERS = 1000;
const PATHS = ['small?passing', 'small?passing&stale', 'large?passing'];
const MEASURES: readonly Measure[] = [
  { label: 'Health: 3 instances', unit: 'queries/s', better: 'higher', target: 2 },
  { label: 'Health: 3 instances, stale', unit: 'queries/s', better: 'higher', target: 2 },
  { label: 'Health: 30 instances', unit: 'queries/s', better: 'higher', target: 2 },
  { label: 'Health: a change reaches 1,000 watchers', unit: 'ms', better: 'lower', target: 2 },
];

export async function measureHealth({ runs, short }: GroupOptions, print: Print): Promise<readonly Figure[]> {
  const [wrk, consul] = ['wrk', 'consul'].map(findProgram);
  if (wrk === undefined || consul === undefined) {
    print('Skipping health queries: they need wrk and consul');
    return [];
  }
  const registries = [await startConsul(consul), await startQuorate()];
  const measure = async (registry: Registry): Promise<number[]> => {
    const rates: number[] = [];
    for (const path of PATHS) {
      const url = `http://${HOST}:${registry.httpPort}/v1/health/service/${path}`;
      const { stdout } = await promisify(execFile)(wrk, ['-t1', '-c32', '-d1s', url]);
      if (/Non-2xx|Socket errors/.test(stdout)) throw new Error(`requests failed:\n${stdout}`);
      rates.push(Number(/Requests\/sec:\s+([\d.]+)/.exec(stdout)![1]));
    }
    return [...rates, await fanOutMs(registry)];
  };
  // Warm up the JIT compiler.
  if (!short) for (const registry of registries) await measure(registry);
  const figures = await measureAlternating(runs, MEASURES, registries, measure, print);
  await Promise.all(registries.map(({ server }) => server.end('SIGKILL')));
  return figures;
}

/** Returns the time from sending a registration until the last watcher receives the start of its response. */
async function fanOutMs(registry: Registry): Promise<number> {
  const path = '/v1/health/service/small?passing';
  const current = await fetch(`http://${HOST}:${registry.httpPort}${path}`);
  await current.arrayBuffer();
  const index = Number(current.headers.get('x-consul-index'));
  const sockets: Socket[] = [];
  for (let i = 0; i < WATCHERS; i++) {
    const socket = connect(registry.httpPort, HOST);
    await once(socket, 'connect');
    socket.write(`GET ${path}&index=${index} HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`);
    sockets.push(socket);
  }
  const responses = Promise.all(sockets.map((socket) => once(socket, 'data')));
  // Let the server park all queries.
  await pause(500);
  const startedAt = performance.now();
  const [chunks] = await Promise.all([responses, register(registry, 'small', 0, `after-${index}`)]);
  const tookMs = performance.now() - startedAt;
  for (const socket of sockets) socket.destroy();
  if (!chunks.every(([chunk]) => Number(/x-consul-index: (\d+)/i.exec(String(chunk))?.[1]) > index))
    throw new Error('a watcher was answered without the change');
  return tookMs;
}
