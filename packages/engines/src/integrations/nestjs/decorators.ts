import { Inject, Injectable } from '@nestjs/common';
import {
  type AnyWorkflowContract,
  Coordinator,
  type QueueJob,
  type QueueWorkOptions,
  type StreamConsumeOptions,
  type WorkflowScope,
  type WorkflowWorkOptions,
} from '../../index.ts';
import { markClass, markMethod } from './metadata.ts';
import type { CronOptions, CronSchedule, TriggerDecoratorOptions } from './options.ts';

/** Returns the injection token of a queue, for example to override it in a test. */
export const getQueueToken = (name: string): string => `QuorateQueue_${name}`;

/** Returns the injection token of a workflow, from its name or its contract. */
export const getWorkflowToken = (workflow: string | AnyWorkflowContract): string =>
  `QuorateWorkflow_${typeof workflow === 'string' ? workflow : workflow.name}`;

/** Returns the injection token of a stream. */
export const getStreamToken = (name: string): string => `QuorateStream_${name}`;

/** Injects the coordinator. A constructor parameter of the type `Coordinator` needs no decorator. */
export const InjectCoordinator = (): ParameterDecorator & PropertyDecorator => Inject(Coordinator);

/** Injects a queue that `QuorateModule.registerQueue()` has registered. */
export const InjectQueue = (name: string): ParameterDecorator & PropertyDecorator => Inject(getQueueToken(name));

/** Injects a workflow that `QuorateModule.registerWorkflow()` has registered. */
export const InjectWorkflow = (workflow: string | AnyWorkflowContract): ParameterDecorator & PropertyDecorator =>
  Inject(getWorkflowToken(workflow));

/** Injects a stream that `QuorateModule.registerStream()` has registered. */
export const InjectStream = (name: string): ParameterDecorator & PropertyDecorator => Inject(getStreamToken(name));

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
    makeInjectable(target);
    markClass(target, 'process', { kind: 'queue', name: queue, options });
  };
}

/** The base class of a {@link WorkflowProcessor}. `I` is the type of the input, and `R` that of the result. */
export abstract class WorkflowHost<I = unknown, R = unknown, Tx = never> {
  /** The workflow's function. It is replayed, so put every side effect into a step. */
  abstract run(wf: WorkflowScope<Tx>, input: I): Promise<R>;
}

/**
 * Makes a provider execute the runs of a workflow. It takes the options of `workflow.work()`.
 *
 * @example
 * \@WorkflowProcessor('orders')
 * class OrderWorkflow extends WorkflowHost<Order> {
 *   run(wf: WorkflowScope, order: Order) { return wf.step('charge', () => charge(order)); }
 * }
 */
export function WorkflowProcessor(
  workflow: string | AnyWorkflowContract,
  options: WorkflowWorkOptions = {},
): ClassDecorator {
  return (target) => {
    makeInjectable(target);
    const named = typeof workflow === 'string' ? { name: workflow } : { name: workflow.name, contract: workflow };
    markClass(target, 'run', { kind: 'workflow', ...named, options });
  };
}

/** `Injectable()` would reset the scope that an `@Injectable({ scope })` on the same class has set. */
function makeInjectable(target: Parameters<ClassDecorator>[0]): void {
  if (!Reflect.hasOwnMetadata('scope:options', target)) Injectable()(target);
}

/** Makes a method the handler of a stream's consumer group. It takes the options of `stream.consume()`. */
export function Consume(stream: string, group: string, options: StreamConsumeOptions = {}): MethodDecorator {
  return markMethod({ kind: 'consume', name: stream, group, options });
}

/** Like {@link Consume}, but the method receives the arguments of a `stream.consumeBatches()` handler. */
export function ConsumeBatches(stream: string, group: string, options: StreamConsumeOptions = {}): MethodDecorator {
  return markMethod({ kind: 'consumeBatches', name: stream, group, options });
}

/**
 * Makes a method the function of a trigger, as in `workflow.on()` or `queue.on()`.
 *
 * @example
 * \@Trigger('signups', { workflow: 'onboarding' })
 * onSignUp({ key, body }: StreamEvent<User>) { return { start: key, input: body }; }
 */
export function Trigger(stream: string, options: TriggerDecoratorOptions): MethodDecorator {
  return markMethod({ kind: 'trigger', name: stream, options });
}

/**
 * Runs a method on a cron schedule, on one instance at a time. It receives the argument of a `shared.cron()` handler.
 * To take the schedule from configuration, pass a function. It is called with the provider at startup.
 *
 * @example
 * \@Cron((reports: Reports) => ({ cron: reports.config.getOrThrow('REPORT_CRON') }))
 */
export function Cron(cron: string, options?: CronOptions): MethodDecorator;
export function Cron<Provider>(schedule: (provider: Provider) => CronSchedule): MethodDecorator;
export function Cron(first: string | ((provider: never) => CronSchedule), options?: CronOptions): MethodDecorator {
  return markMethod({ kind: 'cron', schedule: typeof first === 'function' ? first : { ...options, cron: first } });
}

/** Runs a method at multiples of an interval in milliseconds, on one instance at a time. */
export function Interval(everyMs: number): MethodDecorator;
export function Interval(name: string, everyMs: number): MethodDecorator;
export function Interval(first: string | number, second?: number): MethodDecorator {
  const schedule = typeof first === 'string' ? { name: first, everyMs: second! } : { everyMs: first };
  return markMethod({ kind: 'cron', schedule });
}
