import type { Env } from '@quorate/env';
import { type CoreNodeConfig, checkConfig } from './config.ts';
import type { CoreNode } from './core-node.ts';
import { identify } from './membership/identity.ts';
import { RunningNode } from './running-node.ts';

/**
 * Starts a node of the consistent core. Rejects with `NodeConfigError`, `StorageError`, `NetError` or, if joining
 * fails, `CoreError`.
 */
export async function startCoreNode(env: Env, config: CoreNodeConfig): Promise<CoreNode> {
  checkConfig(config);
  const identity = await identify(env, config);
  const node = new RunningNode(env, config, identity);
  try {
    await node.start();
    return node;
  } catch (error) {
    await node.stop();
    // Report a disk failure in preference to the errors that it caused.
    throw node.failure ?? error;
  }
}
