import { WorkflowClient } from '../client.ts';
import type { WorkflowStartOptions } from '../options.ts';

/** Starts and controls the runs of a workflow without its code or contract. Get it from `shared.admin.workflow()`. */
export class AdminWorkflow<Tx = never> extends WorkflowClient<unknown, unknown, Tx> {
  /**
   * Starts a run, like {@link Workflow.start}. The worker that first claims it gives it the newest version, and applies
   * its `schema` and its codec to the input.
   *
   * @example
   * await shared.admin.workflow('orders').start('order-7', { total: 20 });
   */
  override start(id: string, input?: unknown, options?: WorkflowStartOptions<Tx>): Promise<boolean> {
    return super.start(id, input, options);
  }
}
