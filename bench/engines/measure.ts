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

/** Runs `work` in `callers` concurrent loops. Returns the calls per second and the server requests per call. */
export async function perSecond(
  callers: number,
  forMs: number,
  work: (caller: number) => Promise<unknown>,
): Promise<readonly [number, number]> {
  let done = 0;
  const until = async (end: number): Promise<void> => {
    const call = async (caller: number): Promise<void> => {
      for (; performance.now() < end; done++) await work(caller);
    };
    await Promise.all(Array.from({ length: callers }, (_, caller) => call(caller)));
  };
  // Warm up the JIT compiler.
  await until(performance.now() + forMs / 4);
  done = 0;
  const [startedAt, requests] = [performance.now(), requestsSent()];
  await until(startedAt + forMs);
  return [(done / (performance.now() - startedAt)) * 1000, (requestsSent() - requests) / done];
}
