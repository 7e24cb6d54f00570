import type { Figure } from '../core/report.ts';
import { type Feature, IN_FLIGHT, STEPS } from './system.ts';

export const CALLERS = 20;
export const ACTOR_KEYS = 1000;
export const LONG_RUN_STEPS = 2000;
export const BATCH = 500;
export const PAUSE_MS = 100;

export interface Row extends Pick<Figure, 'label' | 'unit' | 'better'> {
  readonly feature: Feature;
  /** Whether it is also measured with a delay. */
  readonly isDelayed?: boolean;
  /** Whether it is left out for large payloads. */
  readonly isSmallOnly?: boolean;
  /** The target ratios for small payloads on loopback, by contender. */
  readonly targets?: Readonly<Record<string, number>>;
}

const rate = (feature: Feature, label: string, unit: string): Row => ({ feature, label, unit, better: 'higher' });
const time = (feature: Feature, label: string): Row => ({ feature, label, unit: 'ms', better: 'lower' });

export type RowName =
  | 'runs'
  | 'alone'
  | 'after-pause'
  | 'signal'
  | 'late-signal'
  | 'jobs'
  | 'job-latency'
  | 'events'
  | 'event-batches'
  | 'event-latency'
  | 'actors';

export const ROWS: Readonly<Record<RowName, Row>> = {
  runs: {
    ...rate('workflows', `runs of ${STEPS} steps, ${IN_FLIGHT} in flight`, 'runs/s'),
    targets: { PostgreSQL: 2.5, MariaDB: 2, 'One node': 2 },
  },
  alone: { ...time('workflows', 'one run alone'), isDelayed: true, targets: { PostgreSQL: 1.2, 'One node': 1 } },
  'after-pause': {
    ...time('workflows', `one run after a pause of ${PAUSE_MS} ms`),
    isSmallOnly: true,
    targets: { MariaDB: 0.6 },
  },
  signal: { ...time('workflows', 'from a signal to the next step'), isDelayed: true, targets: { PostgreSQL: 1 } },
  'late-signal': {
    ...time('workflows', `from a signal, after ${LONG_RUN_STEPS} steps`),
    isSmallOnly: true,
    targets: { PostgreSQL: 1 },
  },
  jobs: rate('jobs', `adding and handling jobs, ${CALLERS} callers`, 'jobs/s'),
  'job-latency': { ...time('jobs', 'from add to the handler'), isDelayed: true },
  events: { ...rate('events', `appending and consuming, ${CALLERS} callers`, 'events/s'), targets: { Redis: 1 } },
  'event-batches': {
    ...rate('events', `appending and consuming, batches of ${BATCH}`, 'events/s'),
    isSmallOnly: true,
    targets: { MariaDB: 0.7, 'One node': 0.7 },
  },
  'event-latency': { ...time('events', 'from append to the handler'), isDelayed: true, targets: { Redis: 0.7 } },
  actors: rate('actors', `calls of ${ACTOR_KEYS} actors, ${IN_FLIGHT} in flight`, 'calls/s'),
};
