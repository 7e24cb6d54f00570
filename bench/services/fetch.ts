/** The cost of `mesh.fetch` over plain `fetch`, as requests per second of the client's CPU time. */
import { memory } from 'quorate/engines/memory';
import { services } from 'quorate/services';
import { freePorts } from '../core/free-ports.ts';
import type { Figure } from '../core/report.ts';
import type { GroupOptions, Print } from './group.ts';
import { nodeServer, started } from './http-servers.ts';

const CALLERS = 16;
/** The contenders alternate in short turns, so that both see the same state of the heap and the machine. */
const REQUESTS_PER_TURN = 480;

async function cpuSecondsOf(send: () => Promise<Response>): Promise<number> {
  const before = process.cpuUsage();
  const call = async (): Promise<void> => {
    for (let sent = 0; sent < REQUESTS_PER_TURN / CALLERS; sent++) await (await send()).text();
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1e6;
}

export async function measureFetch({ runs, short }: GroupOptions, print: Print): Promise<readonly Figure[]> {
  const [port] = (await freePorts(1)) as [number];
  const backend = await started(nodeServer('backend', port), port);
  await using shared = memory();
  const mesh = services(shared);
  await mesh.register('backend', { address: '127.0.0.1', port, drainMs: 0 });
  const senders = [() => fetch(`http://127.0.0.1:${port}/`), () => mesh.fetch('http://backend/')];
  const turns = short ? 4 : 16;
  const run = async (): Promise<number[]> => {
    const seconds = [0, 0];
    for (let turn = 0; turn < turns; turn++)
      for (const at of turn % 2 === 0 ? [0, 1] : [1, 0]) seconds[at]! += await cpuSecondsOf(senders[at]!);
    return seconds.map((each) => (turns * REQUESTS_PER_TURN) / each);
  };
  // The first run warms up the JIT compiler.
  await run();
  const results: number[][] = [];
  while (results.length < runs) results.push(await run());
  await backend.end('SIGKILL');
  print(`fetch: ${results.map(([plain, own]) => `${(100 * (plain! / own! - 1)).toFixed(1)}%`).join(', ')} overhead`);
  const samples = new Map(['fetch', 'mesh.fetch'].map((name, at) => [name, results.map((result) => result[at]!)]));
  const label = `Client: 100-byte responses, ${CALLERS} callers`;
  return [{ label, unit: 'requests/s per core', better: 'higher', samples, targets: { 'mesh.fetch': 0.91 } }];
}
