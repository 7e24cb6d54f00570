/**
 * The lines in which the steps of all workflows wait for their limits. The lines only decide the order of the steps.
 * The semaphore and the rate limiter enforce the limits.
 */
import type { Context } from '../../../../runtime/context.ts';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import { UNFINISHED } from '../../../queue/management/keyed-jobs.ts';
import { type Line, WaitLines } from '../../../queue/wait-lines.ts';
import type { WorkflowLimitOptions } from '../../definition/scope.ts';
import { TICKET_QUEUE } from '../../storage/format/run.ts';
import { RunStores } from '../../storage/run-store.ts';

const STAGES = ['permit', 'share', 'rate'] as const;
export type Stage = (typeof STAGES)[number];

export type WaitingStep = readonly [workflow: string, jobId: string, callKey: string];

/**
 * The time that waking a waiting step is assumed to take. A rate limit's line has one slot for each step that the limit
 * admits in this time. So enough steps are awake, or being woken, to use the whole rate.
 */
export const WAKE_MS = 300;
/**
 * The delays after which a line checks whether a step whose ticket has a slot still needs that ticket. A step may have
 * to pass several lines (see `linesOf`). `WOKEN_CHECK_MS` is the longest delay in its last line, where a slot wakes the
 * step. `WAITING_CHECK_MS` applies in earlier lines, where a slot only admits the step to the next line.
 */
const WOKEN_CHECK_MS = 1000;
const WAITING_CHECK_MS = 10_000;

/**
 * Returns the lines in which a step with these limits waits, in order. `key` identifies the step's `concurrencyKey`, or
 * else its workflow and name.
 *
 * - `permit` waits for the concurrency limit of `key`. This line is separate for each rate limit, so that one rate
 *   limit cannot block the steps of another.
 * - `share` lets only a few steps of `key` into the next line, so that keys alternate.
 * - `rate` waits for the rate limit, and is shared by all keys.
 *
 * The last two are separate for each power of two in `amount`, because their slots depend on the cost of a step.
 */
export function linesOf(key: string, { rateLimit, amount = 1, concurrentMax }: WorkflowLimitOptions): Line<Stage>[] {
  const cost = 2 ** Math.floor(Math.log2(amount));
  const lineOf = (stage: Stage, slots: number, checkMs: number): Line<Stage> => {
    const parts = [stage, stage === 'rate' ? '' : key, rateLimit?.name];
    if (stage !== 'permit' && cost !== 1) parts.push(`${cost}`);
    return { stage, key: fingerprintOf([parts]).slice(0, 24), slots, checkMs };
  };
  if (rateLimit === undefined) return [lineOf('permit', concurrentMax!, WOKEN_CHECK_MS)];
  const intervalMs = (cost * rateLimit.windowMs) / rateLimit.capacity;
  const slots = Math.min(999, Math.ceil(WAKE_MS / intervalMs));
  return [
    ...(concurrentMax === undefined ? [] : [lineOf('permit', concurrentMax, WAITING_CHECK_MS)]),
    lineOf('share', slots + 1, WAITING_CHECK_MS),
    lineOf('rate', slots, Math.ceil(Math.min(WOKEN_CHECK_MS, Math.max(WAKE_MS, intervalMs)))),
  ];
}

export class StepLines extends WaitLines<WaitingStep, Stage> {
  constructor(context: Context<unknown>) {
    const stores = context.state(RunStores);
    /**
     * Wakes a step's run by ending the delay of its job. Returns false if the run is executing, because a running job
     * cannot be changed. Such a run may miss the wake-up: it can suspend without having seen that its ticket has a
     * slot.
     */
    const wake = async ([workflow, jobId]: WaitingStep): Promise<boolean> => {
      const store = stores.of(workflow);
      const due = { delayMs: 0, runAtMs: undefined };
      return (await store.request(() => store.port.update(store.queue, [jobId], { due }))) !== 0;
    };
    super(context, {
      queue: TICKET_QUEUE,
      stages: STAGES,
      wake,
      async isWaiting(step, { sinceMs, isWoken }) {
        const [workflow, jobId, callKey] = step;
        const store = stores.of(workflow);
        const run = await store.job(jobId);
        if (run === undefined || !UNFINISHED.includes(run.state)) return false;
        const isUnclaimed = isWoken && (run.startedAtMs ?? 0) < sinceMs;
        // The run has been woken, but no worker has been free to claim it. Drop its ticket, because the limit would
        // stay unused while the line waited for this run.
        if (isUnclaimed && run.state === 'waiting') return false;
        // The run was woken but is still delayed, so a failover may have lost the wake-up.
        if (isUnclaimed && run.state === 'delayed') await wake(step);
        if (context.serverClock.now() - sinceMs < WOKEN_CHECK_MS) return true;
        const last = await store.view(run).lastEntryOf(callKey);
        return last === undefined ? run.state === 'running' : last.kind === 'waiting' || last.kind === 'running';
      },
    });
  }
}
