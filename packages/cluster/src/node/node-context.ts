import type { Env } from '@quorate/env';
import type { CoreNodeConfig } from './config.ts';
import type { NodeIdentity } from './membership/identity.ts';

/** What the steps of a node's start share. */
export interface NodeContext {
  readonly env: Env;
  readonly config: CoreNodeConfig;
  readonly identity: NodeIdentity;
  /** Registers a cleanup function. They run in reverse order when the node stops or fails to start. */
  onStop(undo: () => Promise<void>): void;
  /** Stops the node after a disk failure or a violated invariant. */
  fail(reason: Error): void;
}
