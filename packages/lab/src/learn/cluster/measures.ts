/** Measurements taken from the recording of a run. */
import type { Call } from '../../record/recording.ts';
import type { SeenRun } from './cluster-experiment.ts';

export interface Leadership {
  readonly name: string;
  readonly fromMs: number;
  /** The end of the run, if the node was still leader then. */
  readonly toMs: number;
}

/** Returns the periods in which each node considered itself leader, by start time. A paused leader still does. */
export function leadershipsOf({ recording, names, endsMs }: SeenRun): readonly Leadership[] {
  const leaderships: Leadership[] = [];
  for (const name of names) {
    let fromMs: number | undefined;
    for (const atMs of recording.changesOf(name).filter((at) => at <= endsMs)) {
      const { process, seen } = recording.nodeAt(name, atMs, names);
      const leads = process !== 'down' && seen?.role === 'leader';
      if (leads) fromMs ??= atMs;
      else if (fromMs !== undefined) {
        leaderships.push({ name, fromMs, toMs: atMs });
        fromMs = undefined;
      }
    }
    if (fromMs !== undefined) leaderships.push({ name, fromMs, toMs: endsMs });
  }
  return leaderships.sort((a, b) => a.fromMs - b.fromMs);
}

/** Returns the first leadership that began after the experiment did. */
export function successorIn(run: SeenRun): Leadership | undefined {
  return leadershipsOf(run).find(({ fromMs }) => fromMs > run.beginsMs);
}

/**
 * Returns the longest latency of a request that overlaps the experiment, including requests still pending at its end.
 */
export function longestWaitMs({ recording, beginsMs, endsMs }: SeenRun): number {
  const waits = recording.calls
    .filter(({ begun }) => begun.atMs < endsMs)
    .map(({ begun, ended }) => [begun.atMs, Math.min(endsMs, ended?.atMs ?? endsMs)] as const)
    .filter(([, until]) => until > beginsMs);
  return Math.max(0, ...waits.map(([from, until]) => until - from));
}

/** Returns the requests that succeeded between `atMs` and the end of the experiment. */
export function answeredAfter({ recording, endsMs }: SeenRun, atMs: number): readonly Call[] {
  return recording.calls.filter(
    ({ ended }) => ended?.outcome === 'answered' && ended.atMs > atMs && ended.atMs <= endsMs,
  );
}

export const inSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
