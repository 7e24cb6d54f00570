import type { HeldLock } from '@quorate/engines';
import { featureOfLease } from '@quorate/engines/internal';
import type { Section, Shared } from '../section.ts';
import type { Block, Params, Table } from '../views.ts';
import { oneOf } from './inputs.ts';
import { processesOf, processLink } from './instances.ts';
import { pageBy, pageOf } from './paging.ts';
import { findNames } from './search.ts';
import { count, duration, time } from './values.ts';

const isOwn = ({ name }: Pick<HeldLock, 'name'>): boolean => featureOfLease(name) === undefined;

/** There is no action that releases a lock, because its holder would continue to work without it. */
export const locksSection: Section = {
  id: 'locks',
  title: 'Locks',
  async view(shared, params) {
    const [locks, lost] = await Promise.all([shared.locks(), shared.lostLocks()]);
    const isInternal = oneOf(params, 'show', ['own', 'internal'], 'own') === 'internal';
    const own = locks.filter(isOwn);
    const internal = locks.filter((lock) => !isOwn(lock));
    const stats = [
      { label: 'Locks', value: count(own.length), to: {}, isSelected: !isInternal },
      {
        label: 'Leases of other features',
        value: count(internal.length),
        to: { show: 'internal' },
        isSelected: isInternal,
      },
    ];
    const { items, footer } = pageBy('lost', lost, params);
    const losses: Block = {
      kind: 'table',
      title: 'Recently lost while in use',
      columns: ['Lock', 'Losses', 'Last lost'],
      rows: items.map((each) => ({ id: each.name, cells: [each.name, count(each.count, 'bad'), time(each.lastAt)] })),
      empty: { title: 'No lock has been lost' },
      ...footer,
    };
    const held = await heldTable(shared, isInternal ? internal : own, isInternal, params);
    return { title: 'Locks', blocks: [{ kind: 'stats', stats }, held, losses] };
  },
  searches: {
    covered: 'Part of the name of a lock that an instance has reported',
    omitted: 'locks that were acquired in the last seconds, and lost locks',
  },
  async find(shared, term) {
    // A listing by prefix would scan all keys on Redis, so this uses what the instances have reported.
    const tasks = (await processesOf(shared)).flatMap((process) => process.tasks);
    const names = tasks.filter(({ kind }) => kind === 'lock').map(({ name }) => name);
    return findNames(names, term, 'Lock', (search) => ({ search }));
  },
};

async function heldTable(
  shared: Shared,
  locks: readonly HeldLock[],
  isInternal: boolean,
  params: Params,
): Promise<Table> {
  const { items, footer } = pageOf(locks, params, ({ name }) => [name]);
  const processes = isInternal || items.length === 0 ? [] : await processesOf(shared);
  const holderOf = ({ name, token }: HeldLock) =>
    processes.find(({ tasks }) =>
      tasks.some((task) => task.kind === 'lock' && task.name === name && task.part === String(token)),
    );
  // Not every backend knows who waits.
  const hasWaiters = items.some(({ waiting }) => waiting !== undefined);
  return {
    kind: 'table',
    title: 'Held now',
    search: 'Search by name',
    columns: [
      'Lock',
      isInternal ? 'Used by' : 'Holder',
      'Fencing token',
      'Acquired',
      'Expires unless renewed in',
      ...(hasWaiters ? ['Waiters'] : []),
    ],
    rows: items.map((lock) => {
      const { name, token, since, leftMs, waiting } = lock;
      const holder = holderOf(lock);
      const user = featureOfLease(name) ?? (holder === undefined ? 'Not reported' : processLink(holder));
      return {
        id: name,
        cells: [
          name,
          user,
          { kind: 'code', text: String(token) },
          time(since),
          duration(leftMs),
          ...(hasWaiters ? [count(waiting)] : []),
        ],
      };
    }),
    empty: { title: 'No lock is held', hint: 'Locks, leaders and semaphore permits appear here while they are held.' },
    ...footer,
    note:
      footer.note ?? (isInternal || items.length === 0 ? undefined : 'A holder reports itself after a few seconds.'),
  };
}
