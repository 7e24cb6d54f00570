import type { Context } from '../../runtime/context.ts';
import { ANY_VERSION } from './any-version.ts';
import type { WorkflowStartOptions } from './options.ts';
import { WorkflowRuns } from './runs.ts';
import { Workflow } from './workflow.ts';

/** Starts and controls the runs of a workflow without its code. Get it from `shared.admin.workflow()`. */
export class AdminWorkflow<Tx = never> extends WorkflowRuns<unknown, unknown, Tx> {
  readonly #context: Context<unknown>;

  /** @internal */
  constructor(context: Context<unknown>, name: string, timeoutMs: number) {
    super(context, name, timeoutMs);
    this.#context = context;
  }

  /**
   * Starts a run, like {@link Workflow.start}. The worker that first claims it gives it the newest version, and applies
   * its `schema` and its codec to the input.
   *
   * @example
   * await shared.admin.workflow('orders').start('order-7', { total: 20 });
   */
  async start(id: string, input?: unknown, options: WorkflowStartOptions<Tx> = {}): Promise<boolean> {
    // Only a worker calls the function, and this declaration has none.
    const declared = new Workflow<unknown, void, Tx>(this.#context, this.name, async () => {}, {
      timeoutMs: this.store.timeoutMs,
    });
    return declared.startVersion(ANY_VERSION, id, input, options);
  }
}
