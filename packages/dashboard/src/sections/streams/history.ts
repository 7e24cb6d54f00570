import type { Stream } from '@quorate/engines';
import { errorGroupOf } from '@quorate/engines/internal';
import { definedOnly } from '@quorate/patterns/base';
import type { Shared } from '../../section.ts';
import type { History, Params } from '../../views.ts';
import { historyBlock } from '../history/block.ts';
import { serverTime } from '../server-time.ts';

/** The history of the group that the parameter `group` names, or else of all groups together. */
export async function streamHistory(shared: Shared, stream: Stream, params: Params): Promise<History> {
  const { group } = params;
  const toGroup = (name: string): Params => ({ stream: stream.name, group: name });
  const groups = await stream.groups();
  const isBlocking = (error: string, name: string): boolean =>
    groups.some(
      (each) =>
        each.name === name &&
        each.partitions.some(({ errorDetails }) => errorDetails && errorGroupOf(errorDetails).id === error),
    );
  return historyBlock(
    {
      read: (options) => stream.stats(definedOnly({ ...options, group })),
      title: group === undefined ? 'History of all groups' : 'History',
      items: 'events',
      backlog: 'the lag in events',
      wait: 'from appended to started',
      run: 'of one call of the handler',
      itemsWith({ id, failed, part }) {
        if (part === undefined) return undefined;
        if (failed > 0 && !isBlocking(id, part)) return { ...toGroup(part), show: 'dead', error: id };
        // The view of a group begins with the events that block it.
        return group === undefined ? toGroup(part) : undefined;
      },
      ...(group === undefined && { added: 'Appended', parts: { noun: 'Group', to: toGroup } }),
    },
    await serverTime(shared),
    params,
  );
}
