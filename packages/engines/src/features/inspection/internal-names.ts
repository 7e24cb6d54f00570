/** Tells the queues and leases that features use for themselves from those of the application. */
import { INTAKE_PREFIX } from '../../ports/queue-intake.ts';
import { ACTIONS_PREFIX } from '../queue/producer/stored-actions.ts';
import { TIMER_QUEUE_PREFIX } from '../schedule/store.ts';
import { DEADLINE_QUEUE_PREFIX } from '../workflow/storage/deadline-jobs.ts';
import { QUEUE_PREFIX, signalQueueOf, TICKET_QUEUE } from '../workflow/storage/format/run.ts';

const INTAKE_PREFIXES = [INTAKE_PREFIX, signalQueueOf(''), ACTIONS_PREFIX];
const TIMER_PREFIXES = [TIMER_QUEUE_PREFIX, DEADLINE_QUEUE_PREFIX, TICKET_QUEUE];
const QUEUE_PREFIXES = [QUEUE_PREFIX, ...TIMER_PREFIXES, ...INTAKE_PREFIXES];

/** Whether the jobs of an internal queue only wake a worker or a run. */
export const isTimerQueue = (name: string): boolean => TIMER_PREFIXES.some((prefix) => name.startsWith(prefix));

/** Whether an internal queue passes messages on. Its dead letters are those that were rejected. */
export const isIntakeQueue = (name: string): boolean => INTAKE_PREFIXES.some((prefix) => name.startsWith(prefix));

/** Whether a queue belongs to another feature, whose rules a change of its jobs would bypass. */
export const isInternalQueue = (name: string): boolean => QUEUE_PREFIXES.some((prefix) => name.startsWith(prefix));

const LEASE_FEATURES: readonly (readonly [pattern: RegExp, feature: string])[] = [
  [/^job\//, 'cron job'],
  [/^outbox\//, 'outbox relay'],
  [/^saga\/[^/]*\/(\d+|v[\da-f]{8})$/, 'saga'],
  [/^once\//, 'idempotency key'],
  [/^ids\/.*\/\d+$/s, 'id generator'],
  [/^instances\/.*\/value\//s, 'service registration'],
  [/^cells\//, 'cell move'],
];

/** Returns the feature that uses a lease for itself, or undefined for a lock or a semaphore of the application. */
export const featureOfLease = (name: string): string | undefined =>
  LEASE_FEATURES.find(([pattern]) => pattern.test(name))?.[1];
