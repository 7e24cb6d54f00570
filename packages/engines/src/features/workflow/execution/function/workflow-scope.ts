/**
 * Builds the `wf` object of a workflow function. Its methods validate their arguments, and pass each call to a
 * `ScopeTarget`.
 */
import { ANY, guardMethods, type Refuse, rejects, throws } from '@quorate/patterns/base';
import type { WorkflowCall } from '@quorate/patterns/workflow';
import { invalid, shown } from '../../../../runtime/errors/engine-error.ts';
import { errorDetailsOf } from '../../../../runtime/errors/error-details.ts';
import { checkFunction, checkKnown, checkName } from '../../../../runtime/validation/arguments.ts';
import { checkDelay, checkTimeOrMs } from '../../../../runtime/validation/times.ts';
import { type StreamReference, sourceOf } from '../../../queue/producer/triggers.ts';
import { JOB_OPTIONS } from '../../../queue-jobs/job-options.ts';
import { isContract } from '../../definition/contract.ts';
import type { RunLimits } from '../../definition/limits.ts';
import { ATTEMPT_OPTIONS, checkAttempts, checkLimits, LIMIT_OPTIONS } from '../../definition/options.ts';
import type {
  WorkflowAttemptOptions,
  WorkflowCallOptions,
  WorkflowChildOptions,
  WorkflowLimitOptions,
  WorkflowReceiveOptions,
  WorkflowRequest,
  WorkflowScope,
  WorkflowWaitOptions,
} from '../../definition/scope.ts';
import { ANY_VERSION, type Outcome, storable, storableInput } from '../../storage/format/run.ts';
import type { EventQuery } from '../events/scan.ts';
import { follow, isCancellable, raceOf } from '../promises/call-promises.ts';
import { forwardedGetters } from './forwarded-getters.ts';

const CALL_OPTIONS = { cleanup: true } as const;
const RECEIVE_OPTIONS = { ...CALL_OPTIONS, timeoutMs: true } as const;
const WAIT_OPTIONS = { ...RECEIVE_OPTIONS, key: true, when: true } as const;
const STEP_OPTIONS = { ...CALL_OPTIONS, ...ATTEMPT_OPTIONS, ...LIMIT_OPTIONS, compensate: true } as const;
const CHILD_OPTIONS = {
  ...CALL_OPTIONS,
  ...JOB_OPTIONS.child,
  deadlineMs: true,
  tags: true,
  compensate: true,
} as const;

/**
 * How `guardMethods` checks the arguments of the `wf` methods that take no options. The other methods validate their
 * arguments inside `ScopeTarget.call()`, so that an error includes the name of the step or wait.
 */
const WITHOUT_OPTIONS = {
  now: throws(),
  random: throws(),
  patched: throws(ANY),
  progress: throws(ANY),
  restart: rejects(ANY),
  race: rejects(ANY),
};
const REQUEST = { reply: rejects(ANY), reject: rejects(ANY) };

const withIsReplaying = /* @__PURE__ */ forwardedGetters('isReplaying');

type Callback = (...parameters: unknown[]) => unknown;

/** The validated arguments of a call. */
export interface CallArguments {
  readonly isCleanup: boolean;
  readonly waitMs?: number | undefined;
  readonly endMs?: number | undefined;
  /**
   * Set for `wf.request()`. Builds the request object that the function gets, from the received signal's value and
   * reply address.
   */
  readonly wrap?: (value: unknown, replyTo: string | undefined) => unknown;
  /** For a call that replies to a request: the reply address of that request. */
  readonly replyTo?: string | undefined;
  readonly work?: Callback;
  readonly compensate?: Callback | undefined;
  readonly attempts?: WorkflowAttemptOptions;
  readonly limits?: WorkflowLimitOptions | undefined;
  readonly child?: ChildSpec;
  readonly events?: EventQuery;
}

export interface ChildSpec {
  readonly workflow: string;
  readonly version: number;
  readonly limits: RunLimits | undefined;
  readonly input: unknown;
  readonly isCleanup: boolean;
  readonly options: Omit<WorkflowChildOptions, 'compensate' | 'cleanup'>;
}

/** The callbacks through which a branch of `wf.race()` notifies one of its calls that has not ended. */
export interface BranchCall {
  /** Called when the workflow function stops awaiting the branch, as after a lost race, or starts to await it again. */
  review(): void;
  /** Called when the branch is cancelled. */
  stop(): void;
}

/**
 * The state of one function that was passed to `wf.race()`: its open calls, and whether it has lost or is cancelled.
 */
export class Branch {
  readonly #parent: Branch | undefined;
  /** The branch's calls that have not ended, including those of the branches within it. */
  readonly #calls = new Set<BranchCall>();
  #isCancelled = false;
  #isAwaited = true;

  constructor(parent: Branch | undefined) {
    this.#parent = parent;
  }

  get isCancelled(): boolean {
    return this.#isCancelled || this.#parent?.isCancelled === true;
  }

  /**
   * Whether the workflow function still waits for this branch's calls. False if this branch or an enclosing one has
   * lost its `wf.race()`. True for a cancelled branch, which still awaits its cleanup calls.
   */
  get isAwaited(): boolean {
    return this.#isCancelled || (this.#isAwaited && this.#parent?.isAwaited !== false);
  }

  add(call: BranchCall): void {
    this.#calls.add(call);
    this.#parent?.add(call);
  }

  delete(call: BranchCall): void {
    this.#calls.delete(call);
    this.#parent?.delete(call);
  }

  setAwaited(isAwaited: boolean): void {
    this.#isAwaited = isAwaited;
    for (const call of this.#calls) call.review();
  }

  cancel(): void {
    this.#isCancelled = true;
    for (const call of this.#calls) call.stop();
  }
}

/**
 * Receives the calls that a workflow function makes through `wf`. It treats an invalid call as a defect of the
 * workflow, because every replay would repeat that call.
 */
export interface ScopeTarget {
  /**
   * Registers a call, such as a step or a sleep, and returns the promise of its outcome. `validate` returns the call's
   * arguments, or throws if they are invalid.
   */
  call(
    type: WorkflowCall['type'],
    name: string,
    branch: Branch | undefined,
    validate: () => CallArguments,
  ): Promise<never>;
  reportProgress(value: unknown): void;
  readonly isReplaying: boolean;
  now(): number;
  random(): number;
  patched(name: string): boolean;
  /** Implements `wf.restart()`. `validate` returns the next generation's input, or throws if that input is invalid. */
  requestRestart(validate: () => unknown): Promise<never>;
  sendReply(replyTo: string, outcome: Outcome, name: string): Promise<void>;
  /**
   * Reports an invalid `wf` call as a defect. Returns the promise that the call must return: it rejects inside a step,
   * and never settles in the workflow function.
   */
  refuse(what: string, error: unknown): Promise<never>;
}

/** Builds the `wf` of a function or a branch. Its methods are bound, so that the function can destructure it. */
export function scopeOf(id: string, target: ScopeTarget, branch?: Branch): WorkflowScope<unknown> {
  const refuse: Refuse = (method, objection) => target.refuse(`wf.${method}()`, invalid(objection));
  const step =
    (type: 'step' | 'transaction') =>
    (
      name: string,
      work: unknown,
      options: WorkflowAttemptOptions & WorkflowCallOptions & WorkflowLimitOptions & { compensate?: unknown } = {},
    ): Promise<never> =>
      target.call(type, name, branch, () => {
        checkFunction('work', work);
        return {
          isCleanup: isCleanup(options, STEP_OPTIONS),
          work: work as Callback,
          compensate: compensationOf(options.compensate),
          attempts: checkAttempts(options),
          limits: checkLimits(options),
        };
      });
  const receive = (
    name: string,
    options: WorkflowReceiveOptions = {},
    more?: Pick<CallArguments, 'wrap'>,
  ): Promise<never> =>
    target.call('receive', name, branch, () => ({
      ...more,
      isCleanup: isCleanup(options, RECEIVE_OPTIONS),
      waitMs: options.timeoutMs === undefined ? undefined : checkDelay('timeoutMs', options.timeoutMs),
    }));
  // A reply counts as a cleanup call, which runs even after a cancellation, because the request's sender is waiting.
  const reply = (name: string, replyTo: string | undefined, outcomeOf: () => Outcome): Promise<void> =>
    target.call('reply', name, undefined, () => {
      const outcome = outcomeOf();
      const work = async (): Promise<void> => {
        if (replyTo !== undefined) await target.sendReply(replyTo, outcome, name);
      };
      return { isCleanup: true, replyTo, work };
    });
  const requestOf = (name: string, value: unknown, replyTo: string | undefined): WorkflowRequest =>
    guardMethods<WorkflowRequest>(
      {
        value,
        reply: (result) => reply(name, replyTo, () => ({ kind: 'done', value: storable('the reply', result) })),
        reject: (error) => reply(name, replyTo, () => ({ kind: 'failed', error: errorDetailsOf(error) })),
      },
      REQUEST,
      refuse,
    );
  const scope: Omit<WorkflowScope<unknown>, 'isReplaying'> = {
    id,
    now: () => target.now(),
    random: () => target.random(),
    patched: (name) => target.patched(name),
    restart: (input) => target.requestRestart(() => storableInput('the input', input)),
    step: step('step'),
    transaction: step('transaction'),
    progress: (value) => target.reportProgress(value),
    sleep: (name, ms, options = {}) =>
      target.call('sleep', name, branch, () => ({
        isCleanup: isCleanup(options, CALL_OPTIONS),
        waitMs: checkDelay('ms', ms),
      })),
    sleepUntil: (name, time, options = {}) =>
      target.call('sleep', name, branch, () => ({
        isCleanup: isCleanup(options, CALL_OPTIONS),
        endMs: checkTimeOrMs('the time', time),
      })),
    receive: (name: string, options?: WorkflowReceiveOptions) => receive(name, options),
    request: (name: string, options?: WorkflowReceiveOptions) =>
      receive(name, options, { wrap: (value, replyTo) => requestOf(name, value, replyTo) }),
    waitFor: (name: string, stream: StreamReference, options: WorkflowWaitOptions<never>) =>
      target.call('waitFor', name, branch, () => {
        const call = { isCleanup: isCleanup(options ?? {}, WAIT_OPTIONS) };
        const { key, when, timeoutMs } = options ?? {};
        if (when !== undefined) checkFunction('when', when);
        return {
          ...call,
          waitMs: timeoutMs === undefined ? undefined : checkDelay('timeoutMs', timeoutMs),
          events: { source: sourceOf(stream), key: checkName(key, 'key'), when: when as EventQuery['when'] },
        };
      }),
    child: (name, workflow, input, options = {}) =>
      target.call('child', name, branch, () => {
        if (!isContract(workflow) && typeof workflow?.start !== 'function')
          throw invalid(`the workflow must come from shared.workflow() or defineWorkflow(), and is ${shown(workflow)}`);
        const call = { isCleanup: isCleanup(options, CHILD_OPTIONS), compensate: compensationOf(options.compensate) };
        const { compensate: _compensate, cleanup: _cleanup, ...rest } = options;
        const {
          name,
          version = ANY_VERSION,
          limits,
        } = workflow as { name: string; version?: number; limits?: RunLimits };
        return {
          ...call,
          child: {
            workflow: name,
            version,
            limits,
            input: storableInput('the input', input),
            isCleanup: call.isCleanup,
            options: rest,
          },
        };
      }),
    race: (members) => {
      try {
        checkMembers(members);
      } catch (error) {
        return target.refuse('wf.race()', error);
      }
      const promises = members.map((member) => {
        if (typeof member !== 'function') return member as Promise<unknown>;
        const own = new Branch(branch);
        return follow(new Promise((resolve) => resolve(member(scopeOf(id, target, own)))), own);
      });
      return raceOf(promises) as Promise<never>;
    },
  };
  return guardMethods(withIsReplaying(scope, target), WITHOUT_OPTIONS, refuse);
}

function checkMembers(members: unknown): void {
  if (!Array.isArray(members) || members.length === 0)
    throw invalid(`it takes an array that is not empty, not ${shown(members)}`);
  const index = members.findIndex((each) => (typeof each === 'function' ? each.length === 0 : !isCancellable(each)));
  if (index >= 0)
    throw invalid(
      `member ${index} could not be cancelled: pass the promise of a wf call, or a function that makes its calls through its parameter, such as (wf) => approve(wf)`,
    );
}

function isCleanup(options: WorkflowCallOptions, known: Readonly<Record<string, true>>): boolean {
  checkKnown('options', options, known);
  const { cleanup = false } = options;
  if (typeof cleanup !== 'boolean') throw invalid(`cleanup must be true or false, not ${shown(cleanup)}`);
  return cleanup;
}

function compensationOf(compensate: unknown): Callback | undefined {
  if (compensate !== undefined) checkFunction('compensate', compensate);
  return compensate as Callback | undefined;
}
