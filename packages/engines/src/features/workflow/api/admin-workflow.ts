import type { WorkflowStartOptions } from '../definition/options.ts';
import { WorkflowClient } from './client.ts';

/** Starts and controls the runs of a workflow without its code or contract. Get it from `shared.admin.workflow()`. */
export class AdminWorkflow<Tx = never> extends WorkflowClient<unknown, unknown, Tx> {
  /**
   * Starts a run, like {@link Workflow.start}. The first worker to claim the run assigns it the newest version. That
   * worker also applies the workflow's `schema` and its own codec to the input.
   *
   * @example
   * await shared.admin.workflow('orders').start('order-7', { total: 20 });
   */
  override start(id: string, input?: unknown, options?: WorkflowStartOptions<Tx>): Promise<boolean> {
    return super.start(id, input, options);
  }
}
