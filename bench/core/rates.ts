import type { Cluster, Contender } from './contender.ts';
import { type Throughput, throughput } from './loads.ts';
import { pause } from './processes.ts';
import type { Figure } from './report.ts';

/** An implementation under test: a client and the cluster it connects to. */
export interface Side {
  readonly name: string;
  readonly cluster: Cluster;
  readonly contender: Contender;
}

/** Measures throughput, p99 latency and server CPU time, alternating between the sides for several runs. */
export async function rates(
  label: string,
  sides: readonly Side[],
  operationOf: (contender: Contender) => (i: number) => Promise<unknown>,
  inFlight: number,
  options: { readonly runs: number; readonly seconds: number },
  print: (text: string) => void,
  targets?: Readonly<Record<string, number>>,
): Promise<Figure[]> {
  const results = new Map<string, Throughput[]>(sides.map(({ name }) => [name, []]));
  for (let run = 0; run < options.runs; run++) {
    for (const { name, cluster, contender } of sides) {
      const round = (): Promise<Throughput> => throughput(cluster, operationOf(contender), inFlight, options.seconds);
      const result = await retryRound(round, (why) => print(`${label}: ${name}: repeating the run: ${why}`));
      results.get(name)!.push(result);
      print(
        `${label}: ${name}: ${Math.round(result.perSecond)}/s, p50 ${result.p50Ms.toFixed(2)} ms, p99 ${result.p99Ms.toFixed(2)} ms${result.failed > 0 ? `, ${result.failed} failed` : ''}`,
      );
    }
  }
  const pick = (read: (one: Throughput) => number): Map<string, number[]> =>
    new Map([...results].map(([name, all]) => [name, all.map(read)]));
  const rate: Figure = { label, unit: '/s', better: 'higher', samples: pick(({ perSecond }) => perSecond) };
  return [
    targets === undefined ? rate : { ...rate, targets },
    { label: '… p99 latency', unit: 'ms', better: 'lower', samples: pick(({ p99Ms }) => p99Ms) },
    {
      label: '… server CPU per 10,000 operations',
      unit: 's',
      better: 'lower',
      samples: pick(({ serverCpu }) => serverCpu),
    },
  ];
}

const ATTEMPTS = 3;

/** Retries a failed round. A leader change fails all requests in flight, which makes the round meaningless. */
async function retryRound(round: () => Promise<Throughput>, again: (why: string) => void): Promise<Throughput> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await round();
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      again((error as Error).message);
      await pause(1000);
    }
  }
}
