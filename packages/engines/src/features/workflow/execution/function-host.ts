/**
 * Runs a workflow function against the replay kernel. It turns the function's calls into promises, and does no I/O.
 *
 * The function may act only during a turn, which begins when it is started or gets an outcome, and ends when no promise
 * callback is left. A call at any other time comes from a step or after a foreign `await`, and could not be replayed.
 */
import { reasonOf } from '@quorate/patterns/base';
import {
  describeWorkflowCall,
  type WorkflowCall,
  type WorkflowCallId,
  WorkflowReplay,
  workflowCallKey,
} from '@quorate/patterns/transactions';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { type ErrorDetails, errorDetailsOf, errorFromDetails } from '../../../runtime/errors/error-details.ts';
import { microtasksDrained } from '../../../runtime/process/microtasks.ts';
import {
  checkFrom,
  checkFunction,
  checkKnown,
  checkName,
  clampDuration,
} from '../../../runtime/validation/arguments.ts';
import { ATTEMPT_OPTIONS, checkAttempts } from '../options.ts';
import type { WorkflowAttemptOptions, WorkflowChildOptions, WorkflowFunction, WorkflowScope } from '../scope.ts';
import { type Outcome, type RunData, storable } from '../storage/format.ts';

const STEP_OPTIONS = { ...ATTEMPT_OPTIONS, compensate: true } as const;
const CHILD_OPTIONS = { key: true, keyConcurrentMax: true, priority: true, delayMs: true, compensate: true } as const;

type Callback = (...parameters: unknown[]) => unknown;

/** What the driver needs to perform a call, and to compensate it. */
export interface Task {
  readonly type: WorkflowCall['type'];
  readonly work?: Callback;
  readonly compensate?: Callback | undefined;
  readonly attempts?: WorkflowAttemptOptions;
  readonly child?: ChildSpec;
}

export interface ChildSpec {
  readonly workflow: string;
  readonly version: number;
  readonly input: unknown;
  readonly options: Omit<WorkflowChildOptions, 'compensate'>;
}

interface Pending {
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

/** A defect of the function. It stops the run, which can continue once the code has been fixed. */
export interface Defect {
  readonly why: string;
  readonly error?: ErrorDetails | undefined;
}

/** Describes a defect, with the message of the error behind it. */
export const describeDefect = ({ why, error }: Defect): string =>
  error === undefined || why.includes(error.message) ? why : `${why}: ${error.message}`;

const taskKey = ({ name, occurrence = 0 }: WorkflowCallId): string => `${occurrence} ${name}`;
const ignore = (): void => {};

export class FunctionHost {
  readonly kernel: WorkflowReplay<ErrorDetails> = new WorkflowReplay();
  defect: Defect | undefined;
  readonly #pending = new Map<string, Pending>();
  readonly #tasks = new Map<string, Task>();
  readonly #check: (task: Task, name: string) => void;
  readonly #onDefect: () => void;
  #isInTurn = false;

  /** @param check Throws if a task is impossible here. */
  constructor(check: (task: Task, name: string) => void = ignore, onDefect: () => void = ignore) {
    this.#check = check;
    this.#onDefect = onDefect;
  }

  start(run: WorkflowFunction<never, unknown, unknown>, { id, input }: Pick<RunData, 'id' | 'input'>): Promise<void> {
    return this.#turn(() => {
      new Promise((resolve) => resolve(run(this.#scope(id), input as never))).then(
        (value) => this.#end(() => ({ kind: 'done', value: storable('the result of the workflow', value) })),
        (error) => this.#end(() => ({ kind: 'failed', error: errorDetailsOf(error) })),
      );
    });
  }

  /** Settles the promises of calls, and resolves when the function is blocked again. */
  deliver(deliveries: readonly { readonly call: WorkflowCallId; readonly outcome: Outcome }[]): Promise<void> {
    return this.#turn(() => {
      for (const { call, outcome } of deliveries) {
        const key = workflowCallKey(call);
        const { resolve, reject } = this.#pending.get(key)!;
        this.#pending.delete(key);
        const task = this.#tasks.get(taskKey(call));
        if (outcome.kind === 'failed') reject(errorFromDetails(outcome.error));
        // The compensation gets the original, which the function must not be able to change.
        else resolve(task?.compensate === undefined ? outcome.value : storable('the result', outcome.value));
        if (task?.compensate === undefined) this.#tasks.delete(taskKey(call));
      }
    });
  }

  /** Returns the task of a call, or for a compensation that of the call which it undoes. */
  taskOf(call: WorkflowCallId): Task {
    return this.#tasks.get(taskKey(call))!;
  }

  async #turn(begin: () => void): Promise<void> {
    this.#isInTurn = true;
    begin();
    await microtasksDrained();
    this.#isInTurn = false;
  }

  #fail(why: string, error?: unknown): void {
    this.defect ??= { why, error: error === undefined ? undefined : errorDetailsOf(error) };
    this.#onDefect();
  }

  #end(outcome: () => Outcome): void {
    try {
      if (this.#isInTurn) this.kernel.ended(outcome());
      else this.#fail('the function awaits something that is not a workflow call');
    } catch (error) {
      // The work has been done, so a result that cannot be stored is no reason to compensate it.
      this.#fail(reasonOf(error), error);
    }
  }

  /** @param prepare Validates the arguments. An invalid call is a defect, because it fails in every replay. */
  #call(type: Task['type'], name: string, prepare: () => Omit<Task, 'type'> & { waitMs?: number }): Promise<never> {
    const promise = new Promise<unknown>((resolve, reject) => {
      try {
        checkName(name, `the name of a ${type}`);
        if (!this.#isInTurn)
          throw invalid(
            `${describeWorkflowCall({ type, name })} was called inside a step, or after awaiting something that is not a workflow call: call it from the workflow function`,
          );
        const task = { type, ...prepare() };
        if (task.compensate !== undefined) checkFunction('compensate', task.compensate);
        this.#check(task, name);
        const { waitMs, child, compensate } = task;
        const call = this.kernel.call({ type, name, waitMs, workflow: child?.workflow, compensates: !!compensate });
        this.#pending.set(workflowCallKey(call), { resolve, reject });
        this.#tasks.set(taskKey(call), task);
      } catch (error) {
        this.#fail(this.#isInTurn ? `wf.${type}(${shown(name)}): ${reasonOf(error)}` : reasonOf(error), error);
        // A step must end, so that it releases what it holds. The function itself is dropped.
        if (!this.#isInTurn) reject(error);
      }
    });
    // The loser of a race has no handler.
    promise.catch(ignore);
    return promise as Promise<never>;
  }

  /** Its methods are bound, so that the function can destructure it. */
  #scope(id: string): WorkflowScope<unknown> {
    const step =
      (type: 'step' | 'transaction') =>
      (name: string, work: unknown, options: WorkflowAttemptOptions & { compensate?: unknown } = {}): Promise<never> =>
        this.#call(type, name, () => {
          checkFunction('work', work);
          checkKnown('options', options, STEP_OPTIONS);
          return {
            work: work as Callback,
            compensate: options.compensate as Callback,
            attempts: checkAttempts(options),
          };
        });
    return {
      id,
      step: step('step'),
      transaction: step('transaction'),
      sleep: (name, ms) => this.#call('sleep', name, () => ({ waitMs: durationOf('ms', ms) })),
      receive: (name: string, options: { readonly timeoutMs?: number | undefined } = {}) =>
        this.#call('receive', name, () => {
          checkKnown('options', options, { timeoutMs: true });
          return options.timeoutMs === undefined ? {} : { waitMs: durationOf('timeoutMs', options.timeoutMs) };
        }),
      child: (name, workflow, input, options = {}) =>
        this.#call('child', name, () => {
          if (typeof workflow?.start !== 'function')
            throw invalid(`the workflow must come from shared.workflow(), and is ${shown(workflow)}`);
          checkKnown('options', options, CHILD_OPTIONS);
          const { compensate, ...rest } = options;
          const { name, version } = workflow;
          const child = { workflow: name, version, input: storable('the input', input), options: rest };
          return { child, compensate: compensate as Callback };
        }),
    };
  }
}

/** A negative duration is a deadline that has passed. */
const durationOf = (what: string, ms: number): number => (ms < 0 ? 0 : clampDuration(checkFrom(what, ms, 0)));
