/** The interface through which triggers and `wf.waitFor()` use a stream. */
import type { Running } from '../../runtime/declarations.ts';
import type { QueueSchema } from '../queue-jobs/schema.ts';
import type { StreamConsumer } from './consuming/stream-consumer.ts';
import type { StreamBatchHandler } from './events.ts';
import type { StreamConsumeOptions, StreamGroupOwner } from './options.ts';
import type { Log } from './storage/log.ts';

export interface OwnedConsumer {
  readonly group: string;
  readonly owner: StreamGroupOwner;
  /**
   * Values that describe this consumer, such as its function. If this process starts a second consumer of the group,
   * equal values make it a harmless repeat, and different values make it a conflict. See `Declaration`.
   */
  readonly identity: readonly unknown[];
  readonly options: StreamConsumeOptions;
  /** Called before each attempt to join the group. */
  beforeJoin?(): Promise<void> | undefined;
  readonly handle: StreamBatchHandler<unknown, unknown>;
}

export interface StreamSource {
  readonly log: Log<unknown>;
  readonly schema: QueueSchema | undefined;
  /** Like `consumeBatches()`, with the defaults of `consume()`. */
  consume(consumer: OwnedConsumer): StreamConsumer & Running;
}
