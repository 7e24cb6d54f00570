import type { Log } from '@quorate/env';
import type { GroupStatus, RaftGroup } from '../../raft/index.ts';

/**
 * Logs once that this node lacks data that its cluster has, and again when it has caught up.
 *
 * An empty directory may be a first start or a replaced disk; only the other members' logs tell which. Damaged data was
 * already logged when it was read.
 */
export function logCatchingUp(group: RaftGroup, log: Log, name: string): Disposable {
  let { damaged } = group.status;
  let isSaid = damaged;
  return group.onChange((status: GroupStatus) => {
    const isRepaired = damaged && !status.damaged;
    damaged = status.damaged;
    if (isRepaired) {
      isSaid = false;
      log.info('this node has caught up and can now vote and lead', { node: name });
    } else if (!isSaid && (damaged || isAloneWithout(status, group))) {
      isSaid = true;
      log.warn(
        'this node has no data, but its cluster has: the disk is new or was wiped. The node will neither vote nor lead until it has caught up',
        { node: name },
      );
    }
  });
}

function isAloneWithout({ lastIndex }: GroupStatus, { candidates }: RaftGroup): boolean {
  return lastIndex === 0 && [...candidates.values()].some((index) => index > 0);
}
