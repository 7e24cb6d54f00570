import { Inject, Injectable, SetMetadata } from '@nestjs/common';
import { Coordinator, type JobOptions, type QueueJob, type QueueWorkOptions } from '../../index.ts';

/** Options of {@link Cron}: those of `shared.cron()`, and a name. */
export interface CronOptions extends Omit<JobOptions, 'cron' | 'everyMs'> {
  /**
   * Identifies the job across instances and deployments. Default: `Class.method`, so set it before you rename either.
   */
  readonly name?: string | undefined;
}

export interface ProcessorMetadata {
  readonly queue: string;
  readonly options: QueueWorkOptions;
}

export type CronMetadata = JobOptions & Pick<CronOptions, 'name'>;

export const PROCESSOR = 'quorate:processor';
export const CRON = 'quorate:cron';

/** Returns the injection token of a queue, for example to override it in a test. */
export const getQueueToken = (name: string): string => `QuorateQueue_${name}`;

/** Injects the coordinator. A constructor parameter of the type `Coordinator` needs no decorator. */
export const InjectCoordinator = (): ParameterDecorator & PropertyDecorator => Inject(Coordinator);

/** Injects a queue that `QuorateModule.registerQueue()` has registered. */
export const InjectQueue = (name: string): ParameterDecorator & PropertyDecorator => Inject(getQueueToken(name));

/** The base class of a {@link Processor}. `D` is the type of the payloads, and `R` that of the results. */
export abstract class WorkerHost<D = unknown, R = unknown, Tx = never> {
  /** Handles one job. It is retried if this throws. */
  abstract process(job: QueueJob<D, R, Tx>): R | Promise<R>;
}

/**
 * Makes a provider the handler of a queue. It takes the options of `queue.work()`.
 *
 * @example
 * \@Processor('emails', { concurrentMax: 5 })
 * class EmailProcessor extends WorkerHost<Email> {
 *   process(job: QueueJob<Email>) { return send(job.data); }
 * }
 */
export function Processor(queue: string, options: QueueWorkOptions = {}): ClassDecorator {
  return (target) => {
    Injectable()(target);
    SetMetadata(PROCESSOR, { queue, options } satisfies ProcessorMetadata)(target);
  };
}

/**
 * Runs a method on a cron schedule, on one instance at a time. It receives the argument of a `shared.cron()` handler.
 */
export function Cron(cron: string, options: CronOptions = {}): MethodDecorator {
  return SetMetadata(CRON, { ...options, cron } satisfies CronMetadata);
}

/** Runs a method at multiples of an interval in milliseconds, on one instance at a time. */
export function Interval(everyMs: number): MethodDecorator;
export function Interval(name: string, everyMs: number): MethodDecorator;
export function Interval(first: string | number, second?: number): MethodDecorator {
  const metadata: CronMetadata = typeof first === 'string' ? { name: first, everyMs: second! } : { everyMs: first };
  return SetMetadata(CRON, metadata);
}
