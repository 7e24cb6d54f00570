/**
 * Keeps the actions of triggers that cannot take effect immediately, because their target has refused them or they have
 * come early. Each is a job of a companion queue, whose worker applies it, puts it off, or makes it a dead letter. See
 * docs/internals/workflows.md#triggers-and-event-waits.
 */
import { reasonOf } from '@quorate/patterns/base';
import type { QueueClaim, QueueOutcome } from '../../../ports/queue-store.ts';
import { readEach } from '../../../runtime/async/read-each.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { isCallbackFailure } from '../../../runtime/errors/classify.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { errorDetailsOf } from '../../../runtime/errors/error-details.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { CALLER, type OnBehalf } from '../../../runtime/handlers/caller.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { type Companion, Companions, companionQueueOf } from '../../queue-jobs/companion-queues.ts';
import { historyIn, newJob, optionsIn, VALUE_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import { queueStoreOf } from '../../queue-jobs/store.ts';
import type { StreamEvent } from '../../stream/events.ts';
import { JobHistory } from '../history.ts';
import { PAGE_MAX } from '../management/bulk.ts';
import { keyedIds, type Target } from '../management/keyed-jobs.ts';
import type { HeldJob } from '../worker/attempt.ts';

/** The name of the target's queue follows it. */
export const ACTIONS_PREFIX = 'quorate/actions/';

const ACTIONS_AT_ONCE = 100;
/** A job's payload may have the full size, and its action also has options and an event. */
const ACTION_MAX_BYTES = VALUE_MAX_BYTES + 2 ** 14;
/** An action that has to wait is tried again after this fraction of the time that it has waited. */
const PAUSE = { fraction: 0.1, minMs: 100, maxMs: 60_000 };
const DUE_NOW = { due: { delayMs: 0, runAtMs: undefined } };

/** Returns the name of the queue that keeps the actions for `queue`, which may be the queue of a workflow. */
export const actionQueueOf = (queue: string): string => companionQueueOf(ACTIONS_PREFIX, queue);

/** Returns the id of an action. `index` is its place among the actions that the trigger has returned for the event. */
export const actionIdOf = (
  stream: string,
  group: string,
  event: Pick<StreamEvent, 'id' | 'uniqueId'>,
  index: number,
): string => fingerprintOf([stream, group, event.uniqueId ?? event.id, `${index}`]).slice(0, 32);

/** The event for which a trigger has returned an action. */
export interface ActionEvent extends Pick<StreamEvent, 'key' | 'partition' | 'position' | 'time'> {
  readonly stream: string;
  readonly group: string;
  /** The place of the action among those of the event. */
  readonly index: number;
}

/** Where an action comes from. */
export interface Cause {
  /** Undefined for a signal that a replaced run has left behind. */
  readonly event: ActionEvent | undefined;
  /** The options that pass on the context of the call that appended the event. */
  readonly onBehalf: OnBehalf;
  /** Returns the action's id. Every delivery of the event gives the action the same id. */
  id(): string;
}

/** The payload of a stored action's job. */
export interface StoredAction<Action> {
  readonly action: Action;
  readonly event?: ActionEvent | undefined;
  /** Set if the action's run did not exist when the action was stored. */
  readonly isEarly?: true | undefined;
  readonly storedAtMs: number;
}

/** One try of a stored action. */
export interface ActionTry<Action> extends Pick<StoredAction<Action>, 'action' | 'isEarly'> {
  readonly cause: Cause;
  /**
   * Set if an operator has redriven the action. It then has the outcome of a direct call, whatever its event's time.
   */
  readonly isRedriven: boolean;
}

/** Whether a call was rejected because of the state of its target. */
export const isRefusal = (error: unknown): error is EngineError =>
  error instanceof EngineError &&
  (error.code === 'mismatch' || ['not-found', 'run-finished', 'too-large', 'job-stopping'].includes(`${error.reason}`));

export class StoredActions<Action> {
  readonly #context: Context<unknown>;
  readonly #name: string;

  /** @param queue The queue to which the actions apply. */
  constructor(context: Context<unknown>, queue: string) {
    this.#context = context;
    this.#name = actionQueueOf(queue);
  }

  /**
   * Stores an action, unless it is already stored.
   *
   * @param key Actions with the same key are tried in order. A dead letter does not hold its key.
   */
  async add(action: Action, cause: Cause, key?: string, isEarly: boolean = false): Promise<void> {
    const context = this.#context;
    const { env, values, hooks, serverClock } = context;
    const stored: StoredAction<Action> = {
      action: { ...action },
      ...(cause.event && { event: cause.event }),
      ...(isEarly && { isEarly }),
      storedAtMs: Math.round(serverClock.now()),
    };
    const data = values.encode('the action', stored, ACTION_MAX_BYTES);
    const job = newJob(env, data, { id: cause.id(), key }, this.#name, hooks.callerOf(cause.onBehalf));
    await this.#target.request(() => queueStoreOf(context).add(this.#name, [{ ...job, replacesCancelled: false }]));
    context.state(Companions).wake(this.#name);
  }

  /** Whether a worker of this process has found any stored action. It needs no request. */
  get isInUse(): boolean {
    return !this.#context.state(Companions).standingBy.has(this.#name);
  }

  /** Returns the job ids of the unfinished actions, for those of `keys` that have any. */
  async pending(keys: Iterable<string>): Promise<Map<string, readonly string[]>> {
    const target = this.#target;
    const { waiting, delayed, running } = await target.request(() => target.store.counts(this.#name, 1));
    if (waiting + delayed + running === 0) return new Map();
    const read = async (key: string) => [key, await keyedIds(target, { key, isDead: false })] as const;
    return new Map((await readEach([...new Set(keys)], read)).filter(([, ids]) => ids.length > 0));
  }

  /** Ends the delays of actions, so that they are tried now. */
  async wake(ids: readonly string[]): Promise<void> {
    const { store, request } = this.#target;
    for (let at = 0; at < ids.length; at += PAGE_MAX)
      await request(() => store.update(this.#name, ids.slice(at, at + PAGE_MAX), DUE_NOW));
  }

  async wakeAll(): Promise<void> {
    const { store, request } = this.#target;
    const ids: string[] = [];
    let cursor: string | undefined;
    do {
      const page = await request(() => store.list(this.#name, 'delayed', PAGE_MAX, cursor, 0));
      ids.push(...page.jobs.map(({ id }) => id));
      cursor = page.next;
    } while (cursor !== undefined);
    await this.wake(ids);
  }

  /** @param apply Applies an action. Returns false if it has to wait, and throws if it is refused. */
  companion(apply: (action: ActionTry<Action>) => Promise<boolean>): Companion {
    const handle = (held: HeldJob) => this.#try(held, apply).catch((error: unknown) => this.#failure(held, error));
    return { queue: this.#name, concurrentMax: ACTIONS_AT_ONCE, handler: () => handle };
  }

  async #try(held: HeldJob, apply: (action: ActionTry<Action>) => Promise<boolean>): Promise<QueueOutcome> {
    const { values, serverClock } = this.#context;
    const { action, event, isEarly, storedAtMs } = values.decode(held.job.data) as StoredAction<Action>;
    const cause = { event, onBehalf: { [CALLER]: held.caller }, id: () => optionsIn(held.job.options).id! };
    // Only a dead letter has a recorded error.
    const isRedriven = held.history.lastError !== undefined;
    if (await apply({ action, cause, isEarly, isRedriven })) return { kind: 'complete', result: undefined };
    const pauseMs = Math.round(PAUSE.fraction * (serverClock.now() - storedAtMs));
    return { kind: 'release', delayMs: Math.min(Math.max(pauseMs, PAUSE.minMs), PAUSE.maxMs) };
  }

  #failure({ job }: HeldJob, error: unknown): QueueOutcome & Pick<QueueClaim, 'options'> {
    const { env, values, warnings } = this.#context;
    const text = values.encodeText(reasonOf(error));
    const isInvalid = error instanceof EngineError && error.code === 'invalid-argument' && !isCallbackFailure(error);
    if (isInvalid || (isRefusal(error) && error.reason !== 'job-stopping')) {
      // A renewal of the claim would store the job's own history, and after a crash the action would look redriven. So
      // only the settlement carries the error.
      const history = new JobHistory(values, historyIn(values, job.options));
      history.fail(job.attempt, env.clock.wall(), errorDetailsOf(error));
      const message = `an action was refused, and is now dead letter ${optionsIn(job.options).id} of queue ${this.#name}: ${reasonOf(error)}`;
      warnings.emit('QUORATE_QUEUE', message, error);
      return { kind: 'fail', error: text, options: history.unsaved };
    }
    if (isCallbackFailure(error))
      warnings.once('QUORATE_QUEUE', `queue ${this.#name} keeps retrying an action: ${reasonOf(error)}`, { error });
    return { kind: 'retry', error: text, delayMs: Math.min(1000 * job.attempt, PAUSE.maxMs) };
  }

  get #target(): Target {
    const { env } = this.#context;
    return {
      name: this.#name,
      store: queueStoreOf(this.#context),
      request: (send) => withTimeout(env, REQUEST_TIMEOUT_MS, `request for queue ${this.#name}`, send),
    };
  }
}
