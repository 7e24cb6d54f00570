import { NodeCoordinator } from './node-coordinator.ts';
import { type RunningNode, type StartNodeSettings, startServer } from './start-node.ts';
import { type SharingNode, type SharingNodeSettings, startWithoutCore } from './start-without-core.ts';

export { pagesFrom } from './dashboard.ts';

export function startNode(given: SharingNodeSettings): Promise<SharingNode>;
export function startNode(given: StartNodeSettings): Promise<RunningNode>;
export function startNode(given: StartNodeSettings | SharingNodeSettings): Promise<RunningNode | SharingNode> {
  return isSharing(given) ? startWithoutCore(given) : startWithCore(given);
}

async function startWithCore(given: StartNodeSettings): Promise<RunningNode> {
  const server = await startServer(given);
  const coordinator = new NodeCoordinator(server.client);
  let stopping: Promise<void> | undefined;
  // Locks can be released only while the node is running.
  const stop = (): Promise<void> => (stopping ??= coordinator.close().then(server.stop));
  return {
    ...server,
    get status() {
      return server.status;
    },
    shared: (options) => coordinator.get(options),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function isSharing(given: StartNodeSettings | SharingNodeSettings | undefined): given is SharingNodeSettings {
  return given !== undefined && given !== null && 'core' in given && given.core === false;
}
