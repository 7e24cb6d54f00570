import type { Section } from '../section.ts';
import type { Block } from '../views.ts';
import { pageOf } from './paging.ts';
import { count, duration, time } from './values.ts';

/** There is no action that releases a lock, because its holder would continue to work without it. */
export const locksSection: Section = {
  id: 'locks',
  title: 'Locks',
  isSupported: ({ backend }) => backend.leases.held !== undefined,
  async view(shared, params) {
    const [locks, lost] = await Promise.all([shared.locks(), shared.lostLocks()]);
    const { items, footer } = pageOf(locks, params, ({ name }) => [name]);
    const held: Block = {
      kind: 'table',
      title: 'Held now',
      search: 'Search by name',
      columns: ['Lock', 'Fencing token', 'Acquired', 'Expires unless renewed in', 'Waiters'],
      rows: items.map(({ name, token, since, leftMs, waiting }) => ({
        id: name,
        cells: [name, { kind: 'code', text: String(token) }, time(since), duration(leftMs), count(waiting)],
      })),
      empty: {
        title: 'No lock is held',
        hint: 'Locks, leaders and semaphore permits appear here while they are held.',
      },
      ...footer,
    };
    const losses: Block = {
      kind: 'table',
      title: 'Recently lost while in use',
      columns: ['Lock', 'Losses', 'Last lost'],
      rows: lost.map((each) => ({ id: each.name, cells: [each.name, count(each.count, 'bad'), time(each.lastAt)] })),
      empty: { title: 'No lock has been lost' },
    };
    return { title: 'Locks', blocks: [held, losses] };
  },
};
