/**
 * Compares durable actors with a transaction per call and with other actor runtimes, and measures pauses and memory.
 */
import type { ChildProcess } from 'node:child_process';
import { startActors } from 'quorate/actors';
import { postgres } from 'quorate/engines/postgres';
import { pause } from '../core/processes.ts';
import { type Figure, median, table } from '../core/report.ts';
import { startPostgres } from '../engines/servers.ts';
import { installPeers } from '../peers.ts';
import { type Contender, counter, type Load } from './load.ts';
import { poolOn, quorateActors, selectForUpdate, startHost, stopHost, storedTotal } from './on-postgres.ts';
import { durableObjects, effectCluster, PACKAGES } from './peers.ts';

type Print = (text: string) => void;

const FULL = { forMs: 1500, warmUpMaxMs: 15_000, many: 10_000, resident: 100_000, leaseMs: 10_000 };
const SHORT = { forMs: 500, warmUpMaxMs: 3000, many: 1000, resident: 10_000, leaseMs: 2000 };
type Size = typeof FULL;

const GROUPS = ['calls', 'peers', 'pauses', 'memory'];

export async function benchActors(
  { runs, short }: { runs: number; short: boolean },
  only: readonly string[],
  print: Print,
): Promise<number> {
  const unknown = only.find((group) => !GROUPS.includes(group));
  const server = unknown === undefined ? await startPostgres() : undefined;
  if (server === undefined) {
    print(
      unknown === undefined ? 'bench: install postgresql' : `bench: --only takes ${GROUPS.join(', ')}, not ${unknown}`,
    );
    return 2;
  }
  const [{ port }, size] = [server, short ? SHORT : FULL];
  const has = (group: string): boolean => only.length === 0 || only.includes(group);
  const pool = poolOn(port);
  await postgres(pool).prepare();
  await pool.end();
  const reports: string[] = [];
  if (has('calls') || has('peers')) reports.push(table(await throughput(port, size, runs, has('peers'), print)));
  const rows = [
    ...(has('pauses') ? await pauses(port, size, runs, print) : []),
    ...(has('memory') ? [await memory(port, size)] : []),
  ];
  if (rows.length > 0) reports.push(['| Measure | Median | Limit |', '|---|---|---|', ...rows].join('\n'));
  await server.stop();
  print(`\n${reports.join('\n')}`);
  return 0;
}

function expectTotal(name: string, total: number, calls: number): void {
  if (total !== calls) throw new Error(`${name} has confirmed ${calls} calls, but its counters add up to ${total}`);
}

/** Returns the samples for one hot actor, and those for many. */
async function callsPerSecond({ name, open }: Contender, size: Size, runs: number, print: Print): Promise<number[][]> {
  const session = await open();
  const results: number[][] = [];
  for (const [prefix, wanted] of [
    ['hot', 1],
    ['many', size.many],
  ] as const) {
    // Creating actors is not measured. A contender that cannot create them all in time continues with fewer.
    let calls = await session.run({ prefix, actors: wanted, forMs: size.warmUpMaxMs, callsMax: wanted });
    const load: Load = { prefix, actors: calls, forMs: size.forMs, callsMax: Number.MAX_SAFE_INTEGER };
    calls += await session.run({ ...load, forMs: size.forMs / 2 });
    const samples: number[] = [];
    for (let run = 0; run < runs; run++) {
      const startedAt = performance.now();
      const made = await session.run(load);
      samples.push((1000 * made) / (performance.now() - startedAt));
      calls += made;
    }
    expectTotal(name, await session.total(load), calls);
    print(`${name}, ${load.actors} actors: ${Math.round(median(samples))} calls/s`);
    results.push(samples);
  }
  await session.close();
  return results;
}

async function throughput(port: number, size: Size, runs: number, hasPeers: boolean, print: Print): Promise<Figure[]> {
  const peers = hasPeers ? installPeers(PACKAGES, print) : undefined;
  const own = [quorateActors(port, false), quorateActors(port, true)];
  const baselines: [Contender, targets: number[]][] = [[selectForUpdate(port), [10, 3]]];
  if (peers !== undefined) baselines.push([durableObjects(peers), [2, 2]], [effectCluster(peers, port), [2, 2]]);
  const samples = new Map<Contender, number[][]>();
  for (const contender of [...own, ...baselines.map(([baseline]) => baseline)])
    samples.set(contender, await callsPerSecond(contender, size, runs, print));
  return ['One hot actor', `${size.many.toLocaleString('en-US')} actors`].flatMap((label, index) =>
    baselines.map(([baseline, targets]) => ({
      label,
      unit: 'calls/s',
      better: 'higher' as const,
      samples: new Map([baseline, ...own].map((contender) => [contender.name, samples.get(contender)![index]!])),
      targets: Object.fromEntries(own.map(({ name }) => [name, targets[index]!])),
    })),
  );
}

const row = (label: string, samples: readonly number[], limit: number, unit: string): string =>
  `| ${label} | ${Math.round(median(samples))} ${unit} | ${limit} ${unit} ${median(samples) < limit ? 'reached' : 'missed'} |`;

/**
 * Three hosts serve 32 callers, which call 1,000 actors and pause for 5 ms between calls. Any failed call ends the run.
 */
async function pauses(port: number, { leaseMs }: Size, runs: number, print: Print): Promise<string[]> {
  const [pool, options] = [poolOn(port), { group: 'pauses', ttlMs: leaseMs }];
  const hosts: ChildProcess[] = [];
  const addHost = async (): Promise<number> => hosts.push((await startHost(port, options))[0]);
  while ((await addHost()) < 3);
  const actors = await startActors(postgres(pool), { counter }, { ...options, clientOnly: true });
  let calls = 0;
  const longestDuring = async (work: () => Promise<unknown>): Promise<number> => {
    let [longestMs, isOver] = [0, false];
    const caller = async (): Promise<void> => {
      for (; !isOver; await pause(5)) {
        const startedAt = performance.now();
        await actors.counter(`${calls++ % 1000}`).add();
        longestMs = Math.max(longestMs, performance.now() - startedAt);
      }
    };
    const callers = Array.from({ length: 32 }, caller);
    await pause(300)
      .then(work)
      .then(() => pause(300));
    isOver = true;
    await Promise.all(callers);
    return longestMs;
  };
  const deploy = async (): Promise<void> => {
    for (let replaced = 0; replaced < 3; replaced++) await addHost().then(() => stopHost(hosts.shift()!));
  };
  const [deployments, kills]: number[][] = [[], []];
  await longestDuring(async () => {});
  for (let run = 0; run < runs; run++) {
    deployments!.push(await longestDuring(deploy));
    kills!.push(await longestDuring(() => stopHost(hosts.shift()!, 'SIGKILL')));
    await addHost();
    print(
      `Longest call: ${Math.round(deployments![run]!)} ms in a deployment, ${Math.round(kills![run]!)} ms after kill -9`,
    );
  }
  expectTotal('Quorate', await storedTotal(pool, options.group, ''), calls);
  await actors.close();
  await Promise.all([pool.end(), ...hosts.map((host) => stopHost(host))]);
  return [
    row('Longest call during a rolling deployment', deployments!, 1000, 'ms'),
    row(`Longest call after kill -9, with a lease of ${leaseMs} ms`, kills!, leaseMs + 2000, 'ms'),
  ];
}

async function memory(port: number, { resident }: Size): Promise<string> {
  const [host, bytes] = await startHost(
    port,
    { group: 'memory', activeMax: resident + 1, idleMs: 3_600_000 },
    resident,
  );
  await stopHost(host, 'SIGKILL');
  return row(`Memory per active actor, at ${resident.toLocaleString('en-US')} actors`, [bytes], 4000, 'bytes');
}
