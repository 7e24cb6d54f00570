import { type Figure, median } from '../core/report.ts';
import { requestsSent } from './requests.ts';

/** The number of application instances in the contended workloads. */
export const INSTANCES = 10;

export interface Measure extends Omit<Figure, 'samples' | 'targets'> {
  /** Quorate's target ratio to the first contender. */
  readonly target?: number;
}

/** Measures the contenders in alternation, `runs` times. `measure` returns one value for each of `measures`. */
export async function measureAlternating<C extends { readonly name: string }>(
  runs: number,
  measures: readonly Measure[],
  contenders: readonly C[],
  measure: (contender: C) => Promise<readonly number[]>,
  print: (text: string) => void,
): Promise<readonly Figure[]> {
  const samples = measures.map(() => new Map<string, number[]>(contenders.map(({ name }) => [name, []])));
  for (let turn = 0; turn < runs; turn++) {
    for (const contender of contenders) {
      const values = await measure(contender);
      for (const [i, value] of values.entries()) samples[i]!.get(contender.name)!.push(value);
    }
  }
  return measures.map(({ target, ...measure }, i) => {
    const medians = [...samples[i]!].map(([name, values]) => `${name} ${median(values).toPrecision(3)}`);
    print(`${measure.label}: ${medians.join(', ')}${measure.unit}`);
    const own = contenders.filter(({ name }) => name.startsWith('Quorate'));
    const targets = target === undefined ? {} : Object.fromEntries(own.map(({ name }) => [name, target]));
    return { ...measure, samples: samples[i]!, targets };
  });
}

export interface Timing {
  /** The duration of a measurement, in milliseconds. */
  readonly forMs: number;
  /**
   * The untimed calls before it. V8 optimises after a number of calls, so a fixed time would be less on a slow machine.
   */
  readonly warmUpCalls: number;
}

type Work = (caller: number) => Promise<unknown>;

/** Runs `work` in `callers` concurrent loops while `hasMore` returns true. Returns the number of calls. */
async function callWhile(callers: number, hasMore: (calls: number) => boolean, work: Work): Promise<number> {
  let calls = 0;
  const loop = async (caller: number): Promise<void> => {
    while (hasMore(calls)) {
      calls += 1;
      await work(caller);
    }
  };
  await Promise.all(Array.from({ length: callers }, (_, caller) => loop(caller)));
  return calls;
}

/** Calls `work` `count` times in all, in `callers` concurrent loops. */
export async function warmUp(callers: number, count: number, work: Work): Promise<void> {
  await callWhile(callers, (calls) => calls < count, work);
}

/** Runs `work` in `callers` concurrent loops. Returns the calls per second and the server requests per call. */
export async function perSecond(callers: number, timing: Timing, work: Work): Promise<readonly [number, number]> {
  await warmUp(callers, timing.warmUpCalls, work);
  const [startedAt, requests] = [performance.now(), requestsSent()];
  const done = await callWhile(callers, () => performance.now() < startedAt + timing.forMs, work);
  return [(done / (performance.now() - startedAt)) * 1000, (requestsSent() - requests) / done];
}
