import type { Context } from '../../../runtime/context.ts';
import { ProcessDirectory, type ProcessTask } from '../../inspection/process-directory.ts';

/** Why a consumer's group cannot be created. The process directory reports it while that lasts. */
export class JoinRefusal {
  failure: ProcessTask['failure'];

  set(context: Context<unknown>, error: string | undefined): void {
    if (error === this.failure?.error) return;
    this.failure = error === undefined ? undefined : { count: 1, error };
    context.state(ProcessDirectory).taskChanged();
  }
}
