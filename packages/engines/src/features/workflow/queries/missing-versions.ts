/** Explains why a run stays queued if no running worker has its version of the workflow. */
import type { Context } from '../../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { listWorkers, type QueueWorkerInfo } from '../../queue/worker/worker-directory.ts';
import { queueOf } from '../storage/format/run.ts';
import type { WorkflowRunSummary } from './run-info.ts';

/** A missing worker is reported only for runs at least this old, because a new worker takes a second to be listed. */
const AGE_MIN_MS = 2000;
/** Listing the workers takes a request for each process, so callers that poll share one list for this long. */
const REUSE_MS = 1000;
/**
 * How long `versionsOf` reuses a list of workers. It exceeds `REUSE_MS`, because every worker may call `versionsOf`
 * constantly.
 */
const VERSIONS_REUSE_MS = 5000;

export class MissingVersions {
  readonly #context: Context<unknown>;
  #listed: { readonly at: number; readonly workers: Promise<readonly QueueWorkerInfo[] | undefined> } | undefined;

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Sets the `error` of a queued run whose version no worker has. It never rejects. */
  async explain<Run extends WorkflowRunSummary>(workflow: string, run: Run): Promise<Run> {
    const { state, version, startedAt } = run;
    if (state !== 'queued') return run;
    await this.#context.serverClock.refresh();
    if (this.#context.serverClock.now() - startedAt.getTime() < AGE_MIN_MS) return run;
    const workers = await this.#workers();
    const canRun = ({ queue, versions }: QueueWorkerInfo): boolean =>
      queue === queueOf(workflow) && (version === 0 || versions?.includes(version) === true);
    if (workers === undefined || workers.some(canRun)) return run;
    // Version 0 means that a process without the workflow's code has started the run, so it has no version yet.
    if (version === 0) return { ...run, error: `workflow ${workflow} has no worker: start one, or check the name` };
    const error = `no worker has version ${version} of workflow ${workflow}: start one that has it as its version, or in before`;
    return { ...run, error };
  }

  /**
   * Returns the versions of a workflow that the running workers can execute. The result is empty if listing the workers
   * fails.
   */
  async versionsOf(workflow: string): Promise<number[]> {
    const workers = (await this.#workers(VERSIONS_REUSE_MS)) ?? [];
    return workers.flatMap(({ queue, versions = [] }) => (queue === queueOf(workflow) ? versions : []));
  }

  /** Returns the running workers, from a list up to `reuseMs` old. Resolves with undefined if the listing fails. */
  #workers(reuseMs: number = REUSE_MS): Promise<readonly QueueWorkerInfo[] | undefined> {
    const now = this.#context.env.clock.monotonic();
    if (this.#listed === undefined || now - this.#listed.at >= reuseMs)
      this.#listed = { at: now, workers: listWorkers(this.#context, REQUEST_TIMEOUT_MS).catch(() => undefined) };
    return this.#listed.workers;
  }
}
