/**
 * Runs a workflow function against the replay kernel. It turns the function's calls into promises, and does no I/O.
 *
 * The function may act only during a turn, which begins when it is started or gets an outcome, and ends when no promise
 * callback is left. A call at any other time comes from a step or after a foreign `await`, and could not be replayed.
 */

import { reasonOf } from '@quorate/patterns/base';
import {
  describeWorkflowCall,
  type WorkflowCallId,
  type WorkflowDefect,
  type WorkflowEffect,
  type WorkflowProgress,
  WorkflowReplay,
} from '@quorate/patterns/workflow';
import type { EngineEnv } from '../../../../runtime/async/time.ts';
import { invalid, nameOf, shown } from '../../../../runtime/errors/engine-error.ts';
import { type ErrorDetails, errorFromDetails } from '../../../../runtime/errors/error-details.ts';
import { awaitOutcome } from '../../../../runtime/handlers/outcome.ts';
import { inThisAsyncContext } from '../../../../runtime/process/async-context.ts';
import { microtasksDrained } from '../../../../runtime/process/microtasks.ts';
import { randomId } from '../../../../runtime/random-id.ts';
import { checkName } from '../../../../runtime/validation/arguments.ts';
import type { WorkflowFunction } from '../../definition/scope.ts';
import { type Entry, type Outcome, storable } from '../../storage/format/run.ts';
import { delayedAwaits, servedEarliestReceive } from '../../storage/format/versions.ts';
import { checkPromise, countAwait, follow, followMember } from '../promises/call-promises.ts';
import { leavingWorkflowCode, withRaces, wrapRaces } from '../promises/race-watch.ts';
import { markThrown, PromiseOwner, watchPromises } from '../promises/rejections.ts';
import { CallOrder, RECEIVE_ADVICE } from '../promises/traced-runs.ts';
import { CallErrors } from './causes.ts';
import type { CallObserver } from './kept-places.ts';
import { copyToThrow, detailsOfThrown } from './original-errors.ts';
import { PendingCall, type Task } from './pending-call.ts';
import { RunProgress } from './progress.ts';
import { randomOf } from './random.ts';
import { type Branch, type CallArguments, type ScopeTarget, scopeOf } from './workflow-scope.ts';

export type { Task };

/** A defect of the function. It stops the run, which can continue once the code has been fixed. */
export type Defect = WorkflowDefect<ErrorDetails>;

/** One attempt of a task, as the kernel asks for it. */
export type StepRequest = WorkflowEffect<ErrorDetails> & { readonly kind: 'run' };

export type Delivery = WorkflowEffect<ErrorDetails> & { readonly kind: 'deliver' | 'reject' };

const isDelivery = (effect: WorkflowEffect<ErrorDetails>): effect is Delivery =>
  effect.kind === 'deliver' || effect.kind === 'reject';

/** Returns the kernel's effects if they are deliveries. It never combines those with other effects. */
export const deliveriesOf = (progress: WorkflowProgress<ErrorDetails>): readonly Delivery[] | undefined =>
  progress.kind === 'effects' && progress.effects.every(isDelivery) ? progress.effects : undefined;

/** Describes a defect, with the message of the error behind it. */
export const describeDefect = ({ why, error }: Defect): string =>
  error === undefined || why.includes(error.message) ? why : `${why}: ${error.message}`;

/** Returns the error of a cancelled call. `error` is set if its whole run was cancelled. */
export function cancellationOf(call: WorkflowCallId, error: ErrorDetails | undefined): Error {
  const message = `${describeWorkflowCall(call)} was cancelled, because it has lost a race or its function has ended`;
  return errorFromDetails(error ?? { name: 'AbortError', code: 'cancelled', message });
}

/** The input and the settings with which `FunctionHost` starts a workflow function. */
export interface Opening {
  readonly format: number;
  /** The workflow's option `acceptsNewOrder`. It turns off the checks of call order for runs of formats 1 and 2. */
  readonly acceptsNewOrder: boolean;
  /** Whether a worker may have executed steps that the journal does not show. */
  readonly hasCrashed: boolean;
  readonly id: string;
  readonly input: unknown;
  /** Returns the seed for `wf.random()`. */
  seed(): string;
}

/** What `wf.restart()` resolves with. */
class RestartRequest {
  readonly input: unknown;

  constructor(input: unknown) {
    this.input = input;
  }
}

/** The names of errors that indicate a bug in the function. They make the run stuck instead of failing it. */
const MISTAKES: readonly string[] = ['TypeError', 'ReferenceError'];
const FOREIGN_AWAIT = 'the function awaits something that is not a workflow call';

const taskKey = ({ name, occurrence = 0 }: WorkflowCallId): string => `${occurrence} ${name}`;
const ignore = (): void => {};
const never = (): Promise<never> => new Promise(ignore);

/**
 * The number of turns in progress in this process. Turns of different runs can overlap. The first turn to begin
 * installs the promise hooks, and wraps the combinators of `Promise`. The last turn to end undoes both.
 */
let turns = 0;
let unwatch = ignore;
let unwrap = ignore;

export class FunctionHost implements ScopeTarget {
  readonly kernel: WorkflowReplay<ErrorDetails> = new WorkflowReplay();
  readonly progress: RunProgress = new RunProgress();
  /**
   * Called when the function has a defect, such as an invalid `wf` call. That can also happen while the run is
   * suspended.
   */
  onDefect: (defect: Defect) => void = ignore;
  /** A step or a child that the function had not awaited when it returned. */
  leftBehind: WorkflowCallId | undefined;
  /** Set if the function has returned `wf.restart()`. */
  restart: RestartRequest | undefined;
  /** The `replyTo` addresses of the requests that the function has replied to. */
  readonly replied: Set<string | undefined> = new Set();
  /** Whether an error that the function throws makes the run stuck instead of failing it (`whenFailed: 'stuck'`). */
  pauses = false;
  /**
   * Set when a finished run is replayed. Its journal may have no entry for the end of the function, so this flag tells
   * `patched()` to accept only the patches that the journal already has.
   */
  isFinished = false;
  /**
   * Returns the backend's time.
   *
   * `startFunction()` sets this field and the next two. A host that only runs `replay()` keeps their defaults, because
   * it needs no clock and sends no replies.
   */
  nowMs: () => number = () => 0;
  sendReply: ScopeTarget['sendReply'] = never;
  observer: CallObserver | undefined;
  #lastEnded: WorkflowCallId | undefined;
  #seed!: Opening['seed'];
  #randoms = 0;
  #hasAskedToRestart = false;
  readonly #env: EngineEnv;
  readonly #check: (task: Task) => void;
  readonly #pending = new Map<string, PendingCall>();
  /** The tasks of the calls that have ended, and have a compensation. */
  readonly #undoable = new Map<string, Task>();
  /** The errors that calls have thrown into the function, and whether each comes from a cancellation. */
  readonly #thrown = new WeakMap<object, boolean>();
  readonly #errors = new CallErrors();
  readonly #owner = new PromiseOwner((error) => this.#thrown.get(error as object) === true);
  /**
   * How the function has ended. `kernel.ended()` is called only after the turn, so that the kernel's behaviour does not
   * depend on the order of the promise callbacks within the turn.
   */
  #end: { readonly outcome: Outcome; readonly defect?: Defect | undefined } | undefined;
  readonly #races = (): WorkflowReplay['races'] | undefined => (this.#isInTurn ? this.kernel.races : undefined);
  #isInTurn = false;
  /** Set by `replay()`, which starts no work. */
  #isOnlyReplay = false;
  #order: CallOrder | undefined;

  /** @param check Throws if a task cannot be performed, for example a transaction on a backend without transactions. */
  constructor(env: EngineEnv, check: (task: Task) => void = ignore) {
    this.#env = env;
    this.#check = check;
    this.#owner.onOverflow = () => this.#break('the function recurses so deeply that it would overflow the stack');
  }

  /** The errors of the function's rejected promises that nothing has handled, apart from cancellations. */
  get unhandled(): unknown[] {
    return [...this.#owner.unhandled.values()];
  }

  get isReplaying(): boolean {
    return this.#isInTurn && (this.#isOnlyReplay || this.kernel.isRepeating);
  }

  start(run: WorkflowFunction<never, unknown, unknown>, opening: Opening): Promise<void> {
    const { format, acceptsNewOrder, hasCrashed, id, input, seed } = opening;
    this.#seed = seed;
    if (servedEarliestReceive(format) && !acceptsNewOrder) this.kernel.orderAdvice = RECEIVE_ADVICE;
    if (delayedAwaits(format) && !acceptsNewOrder)
      this.#order = new CallOrder(this.kernel, !this.kernel.isReplaying && !hasCrashed);
    return this.#turn(() => {
      new Promise((resolve) => resolve(withRaces(this.#races, () => run(scopeOf(id, this), input as never))))
        .then((value) => this.#checked(() => awaitOutcome(this.#env, 'the workflow', value)))
        .then(
          (value) => this.#checked(() => this.#returned(value)),
          (error) => this.#threw(error),
        );
    });
  }

  /** Settles the promises of calls, and resolves when the function is blocked again. */
  deliver(deliveries: readonly Delivery[]): Promise<undefined> {
    return this.#turn(() => {
      for (const delivery of deliveries) this.#settle(delivery);
    });
  }

  /**
   * Replays the function against these entries, without starting any work. Returns the defect that stops it, if any.
   */
  async replay(
    run: WorkflowFunction<never, unknown, unknown>,
    opening: Opening,
    entries: readonly Entry[],
  ): Promise<Defect | undefined> {
    this.#isOnlyReplay = true;
    this.kernel.recorded(entries);
    await this.start(run, opening);
    for (;;) {
      const progress = this.kernel.next(0);
      if (progress.kind === 'stuck') return progress;
      const deliveries = deliveriesOf(progress);
      if (deliveries === undefined) return undefined;
      await this.deliver(deliveries);
    }
  }

  /** Returns the task of a call. For a compensation, it returns the task of the call that is undone. */
  taskOf(call: WorkflowCallId): Task {
    const key = taskKey(call);
    return this.#pending.get(key)?.task ?? this.#undoable.get(key)!;
  }

  call(type: Task['type'], name: string, branch: Branch | undefined, validate: () => CallArguments): Promise<never> {
    let task: Task;
    try {
      checkName(name, `the name of a ${type}`);
      if (!this.#isInTurn)
        throw invalid(
          `${describeWorkflowCall({ type, name })} was called inside a step, or after awaiting something that is not a workflow call: call it from the workflow function`,
        );
      const parsed = validate();
      const inContext = (parsed.work ?? parsed.compensate) && inThisAsyncContext(leavingWorkflowCode);
      task = Object.assign(parsed, { type, inContext });
      this.#order?.check(`call ${name}`);
      this.#check(task);
    } catch (error) {
      return this.refuse(`wf.${type}(${shown(name)})`, error);
    }
    return this.#register(name, task, branch) as Promise<never>;
  }

  reportProgress(value: unknown): void {
    try {
      this.progress.report(value, !this.#isInTurn);
    } catch (error) {
      if (!this.#isInTurn) throw error;
      void this.refuse('wf.progress()', error);
    }
  }

  /**
   * Implements `wf.now()`. The workflow function gets the kernel's time, which is the same in every replay. Code inside
   * a step gets the real time. A replay skips steps, so a step's calls of `now()` and `random()` must not affect the
   * values that the function gets.
   */
  now(): number {
    return this.#isInTurn ? this.kernel.time(this.nowMs()) : this.nowMs();
  }

  random(): number {
    if (this.#isInTurn) this.#orRefuse('wf.random()', () => this.#order?.check('random'));
    return randomOf(this.#seed(), this.#isInTurn ? this.#randoms++ : randomId(this.#env));
  }

  patched(name: string): boolean {
    const decide = (): boolean => {
      checkName(name, 'the name of a patch');
      if (!this.#isInTurn) throw invalid('wf.patched() was called inside a step: call it from the workflow function');
      return this.isFinished ? this.kernel.hasPatch(name) : this.kernel.patched(name);
    };
    return this.#orRefuse(`wf.patched(${shown(name)})`, decide) ?? false;
  }

  requestRestart(validate: () => unknown): Promise<never> {
    try {
      if (!this.#isInTurn) throw invalid('wf.restart() was called inside a step: return it from the workflow function');
      this.#hasAskedToRestart = true;
      return Promise.resolve(new RestartRequest(validate()) as never);
    } catch (error) {
      return this.refuse('wf.restart()', error);
    }
  }

  refuse(what: string, error: unknown): Promise<never> {
    this.#break(this.#isInTurn ? `${what}: ${reasonOf(error)}` : reasonOf(error), error);
    // Inside a step, the invalid call rejects, so that the step ends and releases its resources. In the function, the
    // call never settles, so that no `catch` block runs.
    return follow(this.#isInTurn ? never() : Promise.reject(error), { cancel: ignore });
  }

  #orRefuse<T>(what: string, run: () => T): T | undefined {
    try {
      return run();
    } catch (error) {
      void this.refuse(what, error);
      if (!this.#isInTurn) throw error;
      return undefined;
    }
  }

  #register(name: string, task: Task, branch: Branch | undefined): Promise<unknown> {
    const { type, waitMs, endMs, child, compensate, isCleanup } = task;
    const id = this.kernel.call({
      type,
      name,
      waitMs,
      endMs,
      workflow: child?.workflow,
      event: task.events && { stream: task.events.source.log.name, key: task.events.key },
      compensates: compensate !== undefined,
      isCleanup,
      isCancelled: branch?.isCancelled,
    });
    if (this.observer !== undefined) this.#observe(id);
    const pending = new PendingCall(this.kernel, id, task, branch);
    this.#pending.set(taskKey(id), pending);
    branch?.add(pending);
    if (branch?.isAwaited === false) pending.review();
    return follow(pending.outcome.promise, pending);
  }

  #observe(id: WorkflowCallId): void {
    this.#orRefuse(`wf.${id.type}()`, () => this.observer!(id, this.#lastEnded));
  }

  #settle(delivery: Delivery): void {
    const key = taskKey(delivery.call);
    const pending = this.#pending.get(key)!;
    const { task, branch } = pending;
    const { resolve, reject } = pending.outcome;
    this.#pending.delete(key);
    this.#lastEnded = delivery.call;
    branch?.delete(pending);
    if (delivery.kind === 'deliver' && 'hasReported' in delivery.outcome && this.kernel.isRepeating)
      this.progress.discard();
    if (task.replyTo !== undefined && delivery.kind === 'deliver' && delivery.outcome.kind === 'done')
      this.replied.add(task.replyTo);
    if (task.compensate !== undefined) this.#undoable.set(key, task);
    if (delivery.kind === 'reject') reject(this.#toThrow(cancellationOf(delivery.call, delivery.error), true));
    else if (delivery.outcome.kind === 'failed')
      reject(this.#toThrow(this.#errors.add(copyToThrow(delivery.outcome.error), this.kernel.order.ended), false));
    else if (task.wrap !== undefined)
      resolve(
        delivery.outcome.message === undefined
          ? undefined
          : task.wrap(delivery.outcome.value, delivery.outcome.replyTo),
      );
    else if (task.compensate === undefined) resolve(delivery.outcome.value);
    // The function gets a copy of the result, so that it cannot change the value that the compensation gets later.
    else resolve(storable('the result', delivery.outcome.value));
  }

  #toThrow(error: Error, isCancellation: boolean): Error {
    this.#thrown.set(error, isCancellation);
    markThrown(error);
    return error;
  }

  #turn(begin: () => void): Promise<undefined> {
    if (turns++ === 0) [unwatch, unwrap] = [watchPromises(), wrapRaces(followMember)];
    this.#order?.beginTurn();
    this.#isInTurn = true;
    try {
      this.#orRefuse('the worker', checkPromise);
      this.#owner.run(begin);
    } catch (error) {
      this.#leaveTurn();
      return Promise.reject(error);
    }
    return microtasksDrained().then(this.#endTurn);
  }

  #leaveTurn(): void {
    this.#isInTurn = false;
    countAwait();
    if (--turns === 0) for (const stop of [unwatch, unwrap]) stop();
  }

  readonly #endTurn = (): undefined => {
    this.#leaveTurn();
    if (this.#end === undefined || this.kernel.end !== undefined) return;
    if (this.#end.outcome.kind === 'done') this.leftBehind = this.#findUnawaited();
    this.kernel.ended(this.#end.outcome, this.#end.defect);
  };

  #findUnawaited(): WorkflowCallId | undefined {
    for (const { id, task, isAwaited, isCancelled } of this.#pending.values())
      if (isAwaited && !isCancelled && !task.isCleanup && (task.work ?? task.child) !== undefined) return id;
    return undefined;
  }

  /**
   * Runs a check of the function's result. If the check throws, the run becomes stuck instead of failing. Its work has
   * been done, and an invalid result is no reason to compensate that work.
   */
  #checked(check: () => unknown): unknown {
    try {
      return check();
    } catch (error) {
      this.#break(reasonOf(error), error);
      return never();
    }
  }

  #returned(value: unknown): void {
    if (!this.#isInTurn) this.#break(FOREIGN_AWAIT);
    else if (value instanceof RestartRequest) {
      this.restart = value;
      this.kernel.races.restarts = true;
      this.#end = { outcome: { kind: 'done' } };
    } else if (this.#hasAskedToRestart) this.#break('the function has called wf.restart(), and must return its result');
    else this.#end = { outcome: { kind: 'done', value: storable('the result of the workflow', value) } };
  }

  #threw(thrown: unknown): void {
    const error = detailsOfThrown(thrown);
    const isMistake = MISTAKES.includes(nameOf(thrown)) && !this.#thrown.has(thrown as object);
    const failure = { error, causes: this.#errors.causesOf(thrown) };
    const pause = this.pauses ? { why: 'the function has failed', ...failure, isPause: true } : undefined;
    const defect = isMistake ? { why: `the function threw a ${nameOf(thrown)}`, error } : pause;
    if (this.#isInTurn) this.#end = { outcome: { kind: 'failed', ...failure }, defect };
    else this.#break(FOREIGN_AWAIT, thrown);
  }

  #break(why: string, error?: unknown): void {
    const defect = { why, error: error === undefined ? undefined : detailsOfThrown(error) };
    this.kernel.broke(defect);
    this.onDefect(defect);
  }
}
