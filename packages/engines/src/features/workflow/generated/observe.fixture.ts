/** Runs a program on a deployment, sends its inputs, and collects what has happened. */
import { hasEnded } from '../../../backends/support/queue-stages.ts';
import { sleep } from '../../../runtime/async/time.ts';
import type { WorkflowRunInfo } from '../run-info.ts';
import { type Entry, jobIdOf, queueOf, type RunData } from '../storage/format.ts';
import type { Deployment } from './deployment.fixture.ts';
import { showError } from './interpreter.fixture.ts';
import { callId, Disagreement, type ObservedRun, ROOT_ID, WORKFLOW } from './observation.fixture.ts';
import type { Input, Program } from './program.fixture.ts';

/** A program may wait for a signal that never comes, so a run that lasts this long is cancelled. */
const LAST_CANCEL_MS = 8000;
const FINISHED_BY_MS = 120_000;
const CHECK_EVERY_MS = 1000;

/** Sends inputs, and knows which of them the store still has. */
class Sender {
  readonly #deployment: Deployment;
  #acknowledged: { readonly input: Input; readonly writes: number }[] = [];
  #sending: Promise<void> = Promise.resolve();
  #writesAfterPost = 0;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
    deployment.writeListeners.push(({ method, worker }) => {
      if (method === 'post' && worker === undefined) this.#writesAfterPost = deployment.store.writes;
    });
    deployment.rollbackListeners.push(() => this.#resendLost());
  }

  get inputs(): Input[] {
    return this.#acknowledged.map(({ input }) => input);
  }

  sendAfter(delayMs: number, input: Input): void {
    void sleep(this.#deployment.server.env, delayMs).then(() => {
      this.#sending = this.#sending.then(() => this.#send(input));
    });
  }

  /** Resolves when no request is in flight, and rejects if one has failed. */
  settled(): Promise<void> {
    return this.#sending;
  }

  async #send(input: Input): Promise<void> {
    const { client, world, store } = this.#deployment;
    if (store.jobs.some(({ stage }) => stage === 'dead')) return;
    const atMs = world.nowMs;
    try {
      if (input.kind === 'signal') await client.signal(ROOT_ID, input.name, input.value);
      else if (!(await client.cancel(ROOT_ID))) return;
      this.#acknowledged.push({ input: { ...input, atMs }, writes: this.#writesAfterPost });
    } catch (error) {
      if (Object(error).reason !== 'run-finished') throw error;
    }
  }

  /** They come in another order, so the inbox gets other records at the positions that a worker has read. */
  #resendLost(): void {
    const { store, dice } = this.#deployment;
    for (const { input, writes } of this.#acknowledged)
      if (writes > store.writes) this.sendAfter(dice.below(dice.pick([5, 500])), input);
    this.#acknowledged = this.#acknowledged.filter(({ writes }) => writes <= store.writes);
  }
}

/** Returns all runs by their id, once they have finished or one of them is stuck. */
export function observe(deployment: Deployment, program: Program): Promise<Map<string, ObservedRun>> {
  const { world, server, client, store } = deployment;
  const sender = new Sender(deployment);
  const isOver = (): boolean => {
    const stages = store.jobs.map(({ stage }) => stage);
    return deployment.pendingFaults === 0 && (stages.every(hasEnded) || stages.includes('dead'));
  };
  const observed = server.call(async (env) => {
    await client.start(ROOT_ID, ROOT_ID);
    for (const input of program.inputs) sender.sendAfter(input.atMs, input);
    while (!isOver()) {
      if (world.nowMs >= FINISHED_BY_MS) throw new Disagreement('a run never finishes');
      // A failover may undo the end of a run that has refused the last cancellation.
      const isCancelled = sender.inputs.some(({ kind }) => kind === 'cancel');
      if (!isCancelled && world.nowMs >= LAST_CANCEL_MS) sender.sendAfter(0, { kind: 'cancel', atMs: world.nowMs });
      await sleep(env, CHECK_EVERY_MS);
    }
    await sender.settled();
    const jobs = await store.get(
      queueOf(WORKFLOW),
      store.jobs.map(({ id }) => id),
    );
    const runs = new Map<string, ObservedRun>();
    for (const { data } of jobs) {
      const { id } = JSON.parse(data) as RunData;
      runs.set(id, await observeRun(deployment, (await client.get(id))!, id === ROOT_ID ? sender.inputs : undefined));
    }
    return runs;
  });
  return world.settle(observed, 2 * FINISHED_BY_MS);
}

/** @param sent Undefined for a child, whose only input is a cancellation by its parent. */
async function observeRun(
  deployment: Deployment,
  info: WorkflowRunInfo<string, string>,
  sent: readonly Input[] | undefined,
): Promise<ObservedRun> {
  const { id, state, result, error, errorDetails, startedAt, finishedAt, cancelledAt, signals } = info;
  const timerStarts = new Map<string, number>();
  const recorded = new Map<string, string>();
  const journal = (await deployment.client.history(id)).journal as Entry[];
  for (const entry of journal) {
    if (!('call' in entry) || entry.call.type === 'compensation') continue;
    const call = callId(entry.call.name, entry.call.occurrence);
    if (entry.kind === 'waiting') timerStarts.set(call, deployment.sinceStart(entry.atMs));
    if (entry.kind === 'done') recorded.set(call, String(entry.value));
    if (entry.kind === 'failed') recorded.set(call, entry.error.message);
  }
  const log = deployment.logOf(id);
  const finisher = deployment.finishers.get(jobIdOf(WORKFLOW, id));
  // After a failover, one worker can hold both the lost claim of a run and the new one.
  const traces = log.traces
    .filter(({ worker }) => worker === finisher)
    .map(({ lines }) => lines)
    .sort((a, b) => a.at(-1)!.atMs - b.at(-1)!.atMs);
  return {
    id,
    log,
    trace: traces.at(-1) ?? [],
    inputs: sent ?? (cancelledAt ? [{ kind: 'cancel', atMs: deployment.sinceStart(cancelledAt.getTime()) }] : []),
    timerStarts,
    recorded,
    state,
    outcome: result ?? (errorDetails ? showError(errorDetails) : error),
    isCancelledUnbegun: journal[0]?.kind === 'cancelling',
    startedMs: deployment.sinceStart(startedAt.getTime()),
    finishedMs: finishedAt ? deployment.sinceStart(finishedAt.getTime()) : Number.POSITIVE_INFINITY,
    unreceived: signals.map(({ value }) => value),
  };
}
