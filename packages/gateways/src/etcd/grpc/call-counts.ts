import { Histogram } from '@quorate/env';
import type { Method } from './method.ts';
import { GrpcCode } from './status.ts';

const NAMES = Object.entries(GrpcCode).map(([name, code]) => [code, name[0]!.toUpperCase() + name.slice(1)] as const);
/** Status code names as grpc-go spells them: `InvalidArgument`, `OK`, `Canceled`. */
const CODE_NAMES: ReadonlyMap<number, string> = new Map([
  ...NAMES,
  [GrpcCode.ok, 'OK'],
  [GrpcCode.cancelled, 'Canceled'],
]);

/** Prometheus' default histogram buckets, which etcd also uses for call durations. */
const BOUNDS_SECONDS: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

interface Ended {
  readonly byCode: number[];
  readonly times: Histogram;
}

/** Counts completed calls by method and status code, and records their durations. */
export class CallCounts {
  readonly #ended: Map<Method, Ended> = new Map();

  /** Records a completed call. `tookMs` is given for unary calls only. */
  ended(method: Method, code: number, tookMs?: number): void {
    let ended = this.#ended.get(method);
    if (ended === undefined) {
      ended = { byCode: new Array<number>(CODE_NAMES.size).fill(0), times: new Histogram(BOUNDS_SECONDS) };
      this.#ended.set(method, ended);
    }
    ended.byCode[code]! += 1;
    if (tookMs !== undefined) ended.times.add(tookMs);
  }

  /** Returns a method's call counts by status code name, omitting zero counts. */
  of(method: Method): readonly { readonly code: string; readonly count: number }[] {
    const counts = this.#ended.get(method)?.byCode ?? [];
    return counts.flatMap((count, code) => (count === 0 ? [] : [{ code: CODE_NAMES.get(code)!, count }]));
  }

  /** Returns a method's duration histogram, or undefined if none of its calls has completed. */
  timesOf(method: Method): Histogram | undefined {
    return this.#ended.get(method)?.times;
  }
}
