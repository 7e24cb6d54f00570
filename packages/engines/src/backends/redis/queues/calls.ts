/**
 * Calls the Lua scripts of queues, which `queueScript` in library.ts builds. Passes their keys and arguments, and
 * parses their replies.
 */

import { shardNamed } from '../../queue-shards/shard-store.ts';
import type { Run } from '../client.ts';
import type { Script } from '../script.ts';
import { type Attach, attachingTo, parseReply } from './attachments.ts';
import { queueKeys } from './layout.ts';

/**
 * The input of a script, or a function that builds it. The function can call `attach` to pass a long text as a separate
 * argument of the script.
 */
export type Input = object | ((attach: Attach) => object);

/** Runs a queue script and parses its reply. `queue` may be the name of a shard. */
export type Call = <T>(script: Script, queue: string, input: Input) => Promise<T>;

/** Returns the pub/sub channel that wakes idle workers. All queues with this prefix share it. */
export const channelOf = (prefix: string): string => `{${prefix}}:queues`;

/** Returns the name of the queue that a shard belongs to, or else `queue` itself. Wake-ups always carry this name. */
export const wholeName = (queue: string): string => shardNamed(queue)?.queue ?? queue;

export function callOf(run: Run, prefix: string): Call {
  const channel = channelOf(prefix);
  return async (script, queue, input) => {
    const args = [channel, wholeName(queue), ''];
    args[2] = JSON.stringify(typeof input === 'function' ? input(attachingTo(args)) : input);
    return parseReply(await run(script, queueKeys(prefix, queue), args));
  };
}
