/**
 * Applies `rateLimit` and `concurrentMax` to the steps of a run. A refused step joins a line, and its run can be
 * released until the step's ticket has a slot. See docs/internals/workflows.md#limits-on-steps.
 */
import { after } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import { type WorkflowCallId, type WorkflowReplay, workflowCallKey } from '@quorate/patterns/workflow';
import { isCausedByClose, isOutage } from '../../../../runtime/errors/classify.ts';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import { Operation } from '../../../../runtime/tracing/operation.ts';
import type { LockHandle } from '../../../lock/lock-handle.ts';
import { Semaphore } from '../../../semaphore/semaphore.ts';
import type { WorkflowLimitOptions } from '../../definition/scope.ts';
import type { Entry } from '../../storage/format/run.ts';
import type { ClaimedRun } from '../journal/journal.ts';
import { StaggeredRetries } from './staggered-retries.ts';
import { linesOf, type Stage, StepLines, type WaitingStep } from './step-lines.ts';

const WAIT = new Operation('workflow.wait');

/**
 * A step's polling delay for a semaphore permit, as a fraction of the time it has waited. Even when its ticket has a
 * slot, the permit may be held by a step that never joined the line. Such a holder wakes no waiting step when it
 * releases the permit.
 */
const POLL_FRACTION = 0.05;
const POLL_MIN_MS = 100;
const POLL_MAX_MS = 5000;
/**
 * The minimum interval at which a step that waits in a line checks its ticket, in case a failover has lost the ticket.
 * Once the step has waited longer than this, the interval equals the time that it has waited.
 */
const SLEEP_MIN_MS = 600_000;
/** The bounds of the interval at which an executing run checks whether the tickets of its waiting steps have a slot. */
const WATCH_MIN_MS = 5;
const WATCH_MAX_MS = 1000;
const LINGER_MS = 20;
/** How long a step waits if its limits cannot be checked. */
const UNCHECKED_DELAY_MS = 1000;

/** What a gate needs of its run. */
export interface GatedRun extends ClaimedRun {
  readonly kernel: WorkflowReplay<ErrorDetails>;
  append(entry: Entry): Promise<void>;
}

interface GatedStep {
  readonly call: WorkflowCallId;
  /** When a limit first refused this attempt, if one has. */
  readonly blockedAtMs?: number;
}

/** The permission to run one attempt of a step. `permit` is its semaphore permit, if it has a concurrency limit. */
export interface Admission {
  readonly permit: LockHandle<unknown> | undefined;
  /** Set if the rate limit can never grant the step's `amount`. The attempt must fail with this error. */
  readonly error?: unknown;
  /** Call this when the attempt has ended. It releases the permit while the run records the outcome. */
  end(): void;
}

/**
 * How long a step that a limit has refused must wait: a delay in milliseconds, or `in-line` if it waits in a line until
 * its ticket has a slot.
 */
type Refusal = number | 'in-line';

export class StepGate {
  readonly #run: GatedRun;
  readonly #lines: StepLines;
  readonly #track: (work: Promise<unknown>) => void;
  readonly #openedAtMs: number;
  /** The number of steps whose limits are being checked. */
  #checks = 0;
  #hasStepsInLine = false;
  /** Resolves once all finished attempts have released their permits and left their lines. */
  #released: Promise<void> | undefined;
  /** When an attempt with limits last ended. */
  #endedAtMs: number | undefined;
  #stopWatching: (() => void) | undefined;
  #isClosed = false;

  /** @param track Keeps the run claimed until `work` has settled, and then wakes the activation's loop. */
  constructor(run: GatedRun, track: (work: Promise<unknown>) => void) {
    this.#track = track;
    this.#run = run;
    this.#lines = run.definition.context.state(StepLines);
    this.#openedAtMs = this.#nowMs;
  }

  /**
   * Checks the limits of a step. Resolves with undefined if the step must wait, and the kernel then requests the
   * attempt again later. Never rejects.
   */
  async admit(limits: WorkflowLimitOptions, request: GatedStep): Promise<Admission | undefined> {
    this.#checks++;
    // Wait until this run's finished attempts have released their permits, because this step may need one of them.
    if (this.#released !== undefined) await this.#released;
    const verdict = await this.#check(limits, request).catch((error: unknown) => this.#unchecked(error));
    this.#checks--;
    if (typeof verdict !== 'object') this.#putOff(request, verdict);
    this.#watchLines();
    return typeof verdict === 'object' ? verdict : undefined;
  }

  /** Removes a step's tickets from their lines. Call this for a step that will not run. */
  abandon(call: WorkflowCallId): Promise<void> {
    return this.#lines.leave(this.#stepOf(call));
  }

  /** Stops checking the tickets of waiting steps. Call this when the run is suspended or its claim ends. */
  close(): void {
    this.#isClosed = true;
    this.#stopWatching?.();
  }

  get #nowMs(): number {
    return Math.floor(this.#run.definition.context.serverClock.now());
  }

  #stepOf(call: WorkflowCallId): WaitingStep {
    return [this.#run.definition.name, this.#run.jobId, workflowCallKey(call)];
  }

  async #check(limits: WorkflowLimitOptions, { call, blockedAtMs }: GatedStep): Promise<Admission | Refusal> {
    const { context, name: workflow } = this.#run.definition;
    const { rateLimit, amount, concurrencyKey: key, concurrentMax: size } = limits;
    // `name` becomes part of a lease's name, whose length is limited. The workflow's name and the step's name together
    // could exceed that limit, so they are hashed.
    const name = key === undefined ? `workflow-step/${fingerprintOf([workflow, call.name])}` : `workflow-key/${key}`;
    const [step, lines] = [this.#stepOf(call), linesOf(name, limits)];
    const join = (rest: typeof lines): Promise<Refusal> =>
      this.#lines.join(step, rest).then((isNew) => (isNew ? 'in-line' : 1));
    let stages: readonly Stage[] = [];
    if (blockedAtMs === undefined) {
      for (const line of lines) if (line.stage !== 'share' && (await this.#lines.isBusy(line))) return join(lines);
    } else {
      const place = await this.#lines.placeOf(step, lines);
      if (place.isWaiting) return 'in-line';
      stages = place.stages;
    }
    const leaveRate = () =>
      this.#lines.leave(
        step,
        stages.filter((stage) => stage !== 'permit'),
      );

    const ttlMs = Math.max(this.#run.ttlMs, context.backend.guarantees.ttlMinMs);
    const permit = size === undefined ? undefined : await new Semaphore(context, name, { size, ttlMs }).tryAcquire();
    if (size !== undefined && permit === undefined) {
      await leaveRate();
      if (!stages.includes('permit')) return join(lines);
      return clamp(POLL_FRACTION * (this.#nowMs - blockedAtMs!), POLL_MIN_MS, POLL_MAX_MS);
    }
    let error: unknown;
    // The amount is compared with the capacity only here, so that a lower limit does not break the replay of old steps.
    const usage = await rateLimit?.tryAcquire({ amount }).catch(async (thrown: unknown) => {
      if (Object(thrown).code !== 'invalid-argument') {
        await permit?.[Symbol.asyncDispose]();
        throw thrown;
      }
      error = thrown;
      return undefined;
    });
    if (usage?.taken === false) {
      await permit?.[Symbol.asyncDispose]();
      const rest = lines.slice(lines.findLastIndex(({ stage }) => stages.includes(stage)) + 1);
      // `leastMs` is the minimum retry delay. A high rate limit has a tiny `retryAfterMs`. Without a minimum, all the
      // steps that poll the limit would retry each time it allows one more attempt.
      const leastMs = Math.min(POLL_MIN_MS, POLL_FRACTION * rateLimit!.windowMs);
      if (rest.length > 0) return join(rest);
      return context.state(StaggeredRetries).refused(lines.at(-1)!, step, Math.max(leastMs, usage.retryAfterMs));
    }
    if (stages.includes('rate')) context.state(StaggeredRetries).admitted(lines.at(-1)!, step);
    const leaving = leaveRate();
    const release = async (): Promise<void> => {
      await Promise.all([leaving, permit?.[Symbol.asyncDispose]()]);
      if (stages.includes('permit')) await this.#lines.leave(step, ['permit']);
      this.#endedAtMs = this.#nowMs;
      this.#watchLines();
    };
    const end = (): void => {
      const releasing = release();
      this.#released = Promise.allSettled([this.#released, releasing]).then(() => {});
      this.#track(releasing);
    };
    return { permit, error, end };
  }

  #unchecked(error: unknown): Refusal {
    const { context, name } = this.#run.definition;
    const isClosing = isCausedByClose(error) && context.shutdown.closing.aborted;
    const isExpected = isOutage(error) || isClosing || Object(error).reason === 'job-stopping';
    const message = `workflow ${name} cannot check the limits of a step, which waits meanwhile: ${reasonOf(error)}`;
    if (!isExpected) context.warnings.once('QUORATE_WORKFLOW', message, { key: `limits ${name}`, error });
    return UNCHECKED_DELAY_MS;
  }

  #putOff({ call, blockedAtMs }: GatedStep, refusal: Refusal): void {
    const { definition, id, kernel } = this.#run;
    const { context, name } = definition;
    const nowMs = this.#nowMs;
    if (blockedAtMs === undefined) {
      void this.#run.append({ kind: 'waiting', call, atMs: nowMs });
      if (WAIT.isObserved) WAIT.begin({ engine: context.backend.name, name, id, step: call.name })();
    }
    const sleepMs = Math.max(SLEEP_MIN_MS, nowMs - (blockedAtMs ?? nowMs));
    kernel.block(call, nowMs + Math.ceil(refusal === 'in-line' ? sleepMs : refusal), refusal === 'in-line');
    this.#hasStepsInLine ||= refusal === 'in-line';
  }

  /**
   * Sets a timer after which the steps that wait in lines check their tickets again. When a ticket gets a slot, its run
   * is woken only if the run is suspended. So an executing run must poll.
   */
  #watchLines(): void {
    this.#stopWatching?.();
    if (this.#isClosed || this.#checks > 0 || !this.#hasStepsInLine) return;
    const quietMs = this.#nowMs - (this.#endedAtMs ?? this.#openedAtMs);
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = after(
      this.#run.definition.context.env,
      clamp(Math.ceil(quietMs / 2), WATCH_MIN_MS, WATCH_MAX_MS),
      () => {
        this.#hasStepsInLine = false;
        this.#run.kernel.unblock();
        this.#track(promise);
        resolve();
      },
    );
    this.#stopWatching = () => resolve(timer[Symbol.dispose]());
    // An attempt of this run has just freed its slot in a line, which probably goes to another step of this run. Keep
    // the claim until the timer fires, because releasing the run would only delay that step.
    if (this.#endedAtMs !== undefined && quietMs < LINGER_MS) this.#track(promise);
  }
}

const clamp = (ms: number, minMs: number, maxMs: number): number => Math.min(maxMs, Math.max(minMs, ms));
