/**
 * Applies `rateLimit` and `concurrentMax` to the steps of a run. A refused step waits like one between two attempts, so
 * its run can be released. See docs/decisions/0055-step-limits-and-output.md.
 */
import { reasonOf } from '@quorate/patterns/base';
import { type WorkflowCallId, type WorkflowReplay, workflowCallKey } from '@quorate/patterns/transactions';
import { isCausedByClose, isOutage } from '../../../runtime/errors/classify.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { Operation } from '../../../runtime/tracing/operation.ts';
import { checkName } from '../../../runtime/validation/arguments.ts';
import type { LockHandle } from '../../lock/lock-handle.ts';
import { checkLimit, type RateLimiter } from '../../rate-limit/rate-limiter.ts';
import { checkSize, Semaphore } from '../../semaphore/semaphore.ts';
import type { WorkflowLimitOptions } from '../scope.ts';
import type { Entry } from '../storage/format.ts';
import type { ClaimedRun } from './journal.ts';
import { WaitLines } from './wait-lines.ts';

const WAIT = new Operation('workflow.wait');

/** Unless it is woken, the first step in line for a permit waits this fraction of its wait so far, within bounds. */
const POLL_FRACTION = 0.1;
const POLL_MIN_MS = 500;
const POLL_MAX_MS = 5000;
/** The steps ahead may have been cancelled, so they add no more to a delay than this and the wait so far. */
const PATIENCE_MS = 5000;
/** How long a step waits if its limits cannot be checked. */
const UNCHECKED_DELAY_MS = 1000;

export const LIMIT_OPTIONS = { rateLimit: true, concurrencyKey: true, concurrentMax: true } as const;

/** Returns undefined if a step has no limits. */
export function checkLimits(options: WorkflowLimitOptions): WorkflowLimitOptions | undefined {
  const { rateLimit, concurrencyKey, concurrentMax } = options;
  if (rateLimit === undefined && concurrencyKey === undefined && concurrentMax === undefined) return undefined;
  if (rateLimit !== undefined) checkLimit(rateLimit, 'rateLimit');
  if (concurrencyKey !== undefined) checkName(concurrencyKey, 'concurrencyKey');
  if (concurrentMax !== undefined) checkSize('concurrentMax', concurrentMax);
  return { rateLimit, concurrencyKey, concurrentMax: concurrentMax ?? (concurrencyKey === undefined ? undefined : 1) };
}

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

/** Lets one attempt run. Dispose of it when the attempt has ended. */
export interface Admission extends AsyncDisposable {
  readonly permit: LockHandle<unknown> | undefined;
}

interface Refusal {
  /** The name of the line to join. */
  readonly line?: string;
  /** Returns the least delay, and the time that the steps ahead add to it. */
  delayOf(ahead: number, waitedMs: number): { readonly leastMs: number; readonly queuedMs: number };
  /** Set if a free permit ends the wait. */
  readonly semaphore?: Semaphore<unknown>;
}

export class StepGate {
  readonly #run: GatedRun;
  readonly #lines: WaitLines;
  readonly #onChange: () => void;
  #isClosed = false;

  /** @param onChange Makes the run look at its kernel again. */
  constructor(run: GatedRun, onChange: () => void) {
    this.#onChange = onChange;
    this.#run = run;
    this.#lines = run.definition.context.state(WaitLines);
  }

  /** Resolves with undefined if the step must wait. The kernel then asks for it again later. Never rejects. */
  async admit(limits: WorkflowLimitOptions, request: GatedStep): Promise<Admission | undefined> {
    const verdict = await this.#check(limits, request).catch((error: unknown) => this.#unchecked(error));
    if ('permit' in verdict) return verdict;
    this.#putOff(request, verdict);
    return undefined;
  }

  /** Lets a refused step try again now. Returns false if it is no longer waiting here. */
  wake(call: WorkflowCallId): boolean {
    const isWoken = this.#run.kernel.unblock(call);
    this.#onChange();
    return isWoken;
  }

  /** Call this once the run has stopped looking at its kernel. */
  close(): void {
    const { gates } = this.#lines;
    this.#isClosed = true;
    if (gates.get(this.#run.jobId) === this) gates.delete(this.#run.jobId);
  }

  async #check(limits: WorkflowLimitOptions, { call, blockedAtMs }: GatedStep): Promise<Admission | Refusal> {
    const { rateLimit } = limits;
    const semaphore = this.#semaphoreOf(limits, call);
    for (const refusal of [semaphore && noPermit(semaphore), rateLimit && overRate(rateLimit, 0)]) {
      const line = this.#lines.find(refusal?.line);
      line?.delete(this.#keyOf(call));
      // A new step does not overtake those that are waiting.
      if (blockedAtMs === undefined && line !== undefined && line.length > 0) return refusal!;
    }
    const permit = await semaphore?.tryAcquire();
    if (semaphore !== undefined && permit === undefined) return noPermit(semaphore);
    const release = async (): Promise<void> => {
      await permit?.[Symbol.asyncDispose]();
      if (semaphore !== undefined) void this.#lines.wakeFirst(semaphore.name);
    };
    const refusal = rateLimit && (await this.#consume(rateLimit));
    if (refusal === undefined) return { permit, [Symbol.asyncDispose]: release };
    await release();
    return refusal;
  }

  #semaphoreOf(limits: WorkflowLimitOptions, call: WorkflowCallId): Semaphore<unknown> | undefined {
    const { concurrencyKey: key, concurrentMax: size } = limits;
    if (size === undefined) return undefined;
    const { context, name: workflow } = this.#run.definition;
    // The name of a lease has no room for those of both a workflow and a step.
    const name = key === undefined ? `workflow-step/${fingerprintOf([workflow, call.name])}` : `workflow-key/${key}`;
    const ttlMs = Math.max(this.#run.ttlMs, context.backend.guarantees.ttlMinMs);
    return new Semaphore(context, name, { size, ttlMs });
  }

  #consume(rateLimit: RateLimiter): Promise<Refusal | undefined> {
    return rateLimit.tryAcquire().then(
      ({ taken, retryAfterMs }) => (taken ? undefined : overRate(rateLimit, retryAfterMs)),
      (error: unknown) => this.#unchecked(error),
    );
  }

  #unchecked(error: unknown): Refusal {
    const { context, name } = this.#run.definition;
    const isExpected = isOutage(error) || (isCausedByClose(error) && context.shutdown.closing.aborted);
    const message = `workflow ${name} cannot check the limits of a step, which waits meanwhile: ${reasonOf(error)}`;
    if (!isExpected) context.warnings.once('QUORATE_WORKFLOW', message, { key: `limits ${name}`, error });
    return { delayOf: () => ({ leastMs: UNCHECKED_DELAY_MS, queuedMs: 0 }) };
  }

  #putOff({ call, blockedAtMs }: GatedStep, { line, delayOf, semaphore }: Refusal): void {
    const { definition, store, id, jobId, kernel } = this.#run;
    const { context, name } = definition;
    const nowMs = Math.floor(context.serverClock.now());
    const sinceMs = blockedAtMs ?? nowMs;
    const waitedMs = Math.max(0, nowMs - sinceMs);
    const { leastMs, queuedMs } = delayOf(this.#lines.find(line)?.countAhead(sinceMs) ?? 0, waitedMs);
    const untilMs = nowMs + Math.ceil(Math.max(1, leastMs + Math.min(queuedMs, PATIENCE_MS + waitedMs)));
    if (blockedAtMs === undefined) {
      void this.#run.append({ kind: 'waiting', call, atMs: nowMs });
      if (WAIT.isObserved) WAIT.begin({ engine: context.backend.name, name, id, step: call.name })();
    }
    kernel.block(call, untilMs, semaphore !== undefined);
    if (line !== undefined)
      this.#lines.add(line, { key: this.#keyOf(call), store, jobId, call, sinceMs, untilMs }, semaphore);
    if (semaphore !== undefined && !this.#isClosed) this.#lines.gates.set(jobId, this);
  }

  #keyOf(call: WorkflowCallId): string {
    return `${this.#run.jobId} ${workflowCallKey(call)}`;
  }
}

const noPermit = (semaphore: Semaphore<unknown>): Refusal => ({
  line: semaphore.name,
  semaphore,
  delayOf(ahead, waitedMs) {
    const pollMs = Math.min(POLL_MAX_MS, Math.max(POLL_MIN_MS, POLL_FRACTION * waitedMs));
    return { leastMs: pollMs, queuedMs: ahead * pollMs };
  },
});

const overRate = (limit: RateLimiter, retryAfterMs: number): Refusal => ({
  line: `limit/${limit.name}`,
  delayOf: (ahead) => ({ leastMs: retryAfterMs, queuedMs: limit.refillMs(ahead) }),
});
