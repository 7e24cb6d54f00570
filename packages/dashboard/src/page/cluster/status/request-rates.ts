import type { Member } from '../../../cluster/status.ts';

type RequestCounters = NonNullable<NonNullable<Member['said']>['requests']>;

/** A member's load, averaged over the last few seconds. */
export interface RequestRate {
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  /** The mean latency of the writes. Undefined if there were none. */
  readonly writeLatencyMs: number | undefined;
}

const WINDOW_MS = 5000;

/** Derives request rates from the cumulative counters that members report. Each is timed by its member's own clock. */
export class RequestRates {
  /** The recent samples of each member, oldest first. */
  #samples: ReadonlyMap<number, readonly RequestCounters[]> = new Map();

  /** Records a poll, and returns the rates by member id. A member has a rate once it has reported twice in a row. */
  update(members: readonly Member[]): ReadonlyMap<number, RequestRate> {
    const samples = new Map<number, readonly RequestCounters[]>();
    const rates = new Map<number, RequestRate>();
    for (const { id, said, problem } of members) {
      const latest = said?.requests ?? null;
      if (latest === null || problem !== null) continue;
      const window = withSample(this.#samples.get(id) ?? [], latest);
      samples.set(id, window);
      if (window.length > 1) rates.set(id, rateBetween(window[0]!, latest));
    }
    this.#samples = samples;
    return rates;
  }
}

function withSample(samples: readonly RequestCounters[], latest: RequestCounters): readonly RequestCounters[] {
  const previous = samples.at(-1);
  if (previous === undefined) return [latest];
  // The node caches other members' statuses, so two polls can return the same sample.
  if (latest.atMs === previous.atMs) return samples;
  const hasRestarted = latest.atMs < previous.atMs || latest.reads < previous.reads || latest.writes < previous.writes;
  if (hasRestarted) return [latest];
  // Keep the previous sample however old it is, because a hidden tab polls less often than once per window.
  return [...samples.filter((sample) => sample === previous || latest.atMs - sample.atMs <= WINDOW_MS), latest];
}

function rateBetween(first: RequestCounters, last: RequestCounters): RequestRate {
  const seconds = (last.atMs - first.atMs) / 1000;
  const writes = last.writes - first.writes;
  return {
    readsPerSecond: (last.reads - first.reads) / seconds,
    writesPerSecond: writes / seconds,
    writeLatencyMs: writes === 0 ? undefined : (last.writeMs - first.writeMs) / writes,
  };
}
