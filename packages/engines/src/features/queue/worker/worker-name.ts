import type { Context } from '../../../runtime/context.ts';
import { identityOf } from '../../../runtime/process-directory.ts';

/** The name that identifies this process in the history of the jobs that it runs. */
export class WorkerName {
  /** `host:pid`, or undefined if the runtime provides no host name. */
  readonly text: string | undefined;

  constructor(context: Context<unknown>) {
    const { host, pid } = identityOf(context);
    this.text = host === undefined ? undefined : `${host}:${pid}`;
  }
}
