import type { Log } from '@quorate/env';
import type { GroupStatus, RaftGroup } from '../../raft/index.ts';

/** Logs each change of term or leader. */
export function logRoles(group: RaftGroup, log: Log, name: string): Disposable {
  let shown = '';
  return group.onChange(({ role, term, leader }: GroupStatus) => {
    const state = `${term} ${leader ?? ''}`;
    // A node that has just started and is still looking for a leader has nothing to report.
    if (state === shown || (leader === undefined && role === 'follower' && shown === '')) return;
    shown = state;
    if (role === 'leader') log.info('became leader', { node: name, term });
    else if (leader !== undefined) log.info('following a leader', { node: name, term, leader });
    else log.info('no known leader', { node: name, term, role });
  });
}
