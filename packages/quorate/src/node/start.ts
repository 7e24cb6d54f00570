import { type RunningNode, type StartNodeSettings, startNode as startWithCore } from './start-node.ts';
import { type SharingNode, type SharingNodeSettings, startWithoutCore } from './start-without-core.ts';

export { pagesFrom } from './dashboard.ts';

export function startNode(given: SharingNodeSettings): Promise<SharingNode>;
export function startNode(given: StartNodeSettings): Promise<RunningNode>;
export function startNode(given: StartNodeSettings | SharingNodeSettings): Promise<RunningNode | SharingNode> {
  return isSharing(given) ? startWithoutCore(given) : startWithCore(given);
}

function isSharing(given: StartNodeSettings | SharingNodeSettings | undefined): given is SharingNodeSettings {
  return given !== undefined && given !== null && 'core' in given && given.core === false;
}
