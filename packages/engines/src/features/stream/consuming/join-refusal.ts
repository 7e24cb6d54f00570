import { reasonOf } from '@quorate/patterns/base';
import { ProcessDirectory, type ProcessTask } from '../../../runtime/process-directory.ts';
import type { ConsumerConfig } from './batch.ts';
import { describeEvents } from './work.ts';

/**
 * Holds the error that keeps a consumer from creating or joining its group. The process directory lists the error until
 * the consumer has joined. The `onFailed` hook is called once for each new error.
 */
export class JoinRefusal {
  failure: ProcessTask['failure'];

  /**
   * Records the result of an attempt to join the group.
   *
   * @param refusal The attempt's error, or undefined if the consumer has joined.
   */
  set<Tx>(config: ConsumerConfig<Tx>, refusal: unknown): void {
    const { context } = config.log;
    const error = refusal === undefined ? undefined : reasonOf(refusal);
    if (error === this.failure?.error) return;
    this.failure = error === undefined ? undefined : { count: 1, error };
    context.state(ProcessDirectory).taskChanged();
    if (error !== undefined && context.shutdown.phase === 'open')
      context.hooks.failed(describeEvents(config, [], 1), 'stuck', refusal);
  }
}
