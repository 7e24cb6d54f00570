import type { Stream } from '@quorate/engines';
import { definedOnly } from '@quorate/patterns/base';
import type { Shared } from '../../section.ts';
import type { History, Params } from '../../views.ts';
import { historyBlock } from '../history/block.ts';
import { serverTime } from '../server-time.ts';

/** The history of the group that the parameter `group` names, or else of all groups together. */
export async function streamHistory(shared: Shared, stream: Stream, params: Params): Promise<History> {
  const { group } = params;
  const toGroup = (name: string): Params => ({ stream: stream.name, group: name });
  return historyBlock(
    {
      read: (options) => stream.stats(definedOnly({ ...options, group })),
      title: group === undefined ? 'History of all groups' : 'History',
      items: 'events',
      backlog: 'the lag in events',
      wait: 'from appended to started',
      run: 'of one call of the handler',
      itemsWith({ failed, part = group }) {
        if (part === undefined) return undefined;
        // The view of a group lists the events that it keeps retrying.
        if (failed === 0) return group === undefined ? toGroup(part) : undefined;
        return { ...toGroup(part), show: 'dead' };
      },
      ...(group === undefined && { added: 'Appended', parts: { noun: 'Group', to: toGroup } }),
    },
    await serverTime(shared),
    params,
  );
}
