/** Calls the scripts that start with the queue library. */
import { shardNamed } from '../../queue-shards/shard-store.ts';
import type { Run, Script } from '../client.ts';
import { queueKeys } from './layout.ts';

/** `queue` may be the name of a shard. */
export type Call = <T>(script: Script, queue: string, input: object) => Promise<T>;

/** The channel of the wake-ups. */
export const channelOf = (prefix: string): string => `{${prefix}}:queues`;

/** A wake-up names the whole queue, also if it comes from a shard. */
export const wholeName = (queue: string): string => shardNamed(queue)?.queue ?? queue;

export function callOf(run: Run, prefix: string): Call {
  const channel = channelOf(prefix);
  return async (script, queue, input) =>
    JSON.parse(String(await run(script, queueKeys(prefix, queue), [channel, wholeName(queue), JSON.stringify(input)])));
}
