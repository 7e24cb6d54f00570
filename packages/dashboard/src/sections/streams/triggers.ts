/** The triggers of a queue or workflow, which are stored with their streams. */
import type { Shared } from '../../section.ts';
import type { Block, Row } from '../../views.ts';
import { badge, count, errorExcerpt, group as groupOf, link } from '../values.ts';
import { isFailing } from './group.ts';
import { streamNames } from './selection.ts';

/** The status of each stream costs a read. */
const STREAMS_MAX = 100;

export async function triggerBlocks(shared: Shared, kind: 'queue' | 'workflow', name: string): Promise<Block[]> {
  if (shared.backend.streams === undefined) return [];
  const names = await streamNames(shared);
  const statuses = await shared.admin.streamStatuses(names.slice(0, STREAMS_MAX));
  const rows = statuses.flatMap((status): Row[] => {
    if (status === undefined) return [];
    const ofStream = { section: 'streams', stream: status.name };
    return status.groups
      .filter(({ owner }) => owner?.role === 'trigger' && owner.kind === kind && owner.name === name)
      .map((group) => ({
        id: JSON.stringify([status.name, group.name]),
        cells: [
          link(status.name, ofStream),
          groupOf(
            link(group.name, { ...ofStream, group: group.name }),
            ...(group.paused ? [badge('Paused', 'warning')] : []),
          ),
          count(group.lag),
          isFailing(group) ? errorExcerpt(group.error) : null,
        ],
      }));
  });
  if (rows.length === 0) return [];
  const note = names.length > STREAMS_MAX ? `Only the first ${STREAMS_MAX} streams were read.` : undefined;
  const columns = ['Stream', 'Group', 'Lag', 'Error'];
  return [{ kind: 'table', title: 'Triggers', columns, rows, empty: { title: 'No triggers' }, note }];
}
