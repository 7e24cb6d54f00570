import type { Quota } from '../ports/backend.ts';

/** A worker as listed by {@link Queue.workers}. It reports every 30 seconds. */
export interface QueueWorkerInfo {
  /** The name of its queue. */
  readonly queue: string;
  /** The host name of its process, where the runtime has one. */
  readonly host: string | undefined;
  /** The id of its process, where the runtime has one. */
  readonly pid: number | undefined;
  /** When it was started. */
  readonly startedAt: Date;
  /** When it last reported. */
  readonly seenAt: Date;
  /** How many jobs it was running then. */
  readonly running: number;
  /** Its `concurrentMax`. */
  readonly concurrentMax: number;
  /** Its `queueConcurrentMax`. */
  readonly queueConcurrentMax: number | undefined;
  /** Its `queueRateLimit`. */
  readonly queueRateLimit: Quota | undefined;
  /** For the worker of a workflow, the versions that it has. */
  readonly versions?: readonly number[] | undefined;
}

export type WorkerReport = Omit<QueueWorkerInfo, 'host' | 'pid' | 'startedAt' | 'seenAt'>;
