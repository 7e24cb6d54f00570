/** The part of the search box that covers a cluster's own pages. */
import { type Core, CoreError, leaseIdOf } from '@quorate/cluster/core';
import type { Match, Matches, Searchable } from '../section.ts';
import { findNames, MATCHES_MAX } from '../sections/search.ts';
import { counted } from '../sections/values.ts';
import { readKeyLevel } from './api/key-level.ts';
import { type ClusterStatus, nameOf } from './status.ts';

export type SearchedCore = Pick<Core, 'range' | 'leaseStatus'>;

const ON_A_NODE = 'everything, because only the dashboard of a member can check your permissions';

/** @param core Undefined unless a node serves the dashboard. */
export const clusterSearches = (read: () => Promise<ClusterStatus>, core: SearchedCore | undefined): Searchable[] => [
  {
    id: 'members',
    title: 'Members',
    searches: { covered: 'Part of a name' },
    find: async (_, term) => ({
      matches: findNames((await read()).members.map(nameOf), term, 'Member', () => ({})).matches,
    }),
  },
  ...(core === undefined
    ? [{ id: 'members', title: 'Keys and leases', searches: { omitted: ON_A_NODE } }]
    : ([
        {
          id: 'keys',
          title: 'Keys',
          searches: { covered: 'The start of a key', omitted: 'values, deleted keys, ranges and replicated stores' },
          find: (_, term) => findKeys(core, term),
        },
        {
          id: 'leases',
          title: 'Leases',
          searches: { covered: 'A whole id' },
          find: (_, term) => findLease(core, term),
        },
      ] satisfies Searchable[])),
];

async function findKeys(core: SearchedCore, term: string): Promise<Matches> {
  const request = { under: Buffer.from(term), from: undefined, rowsMax: MATCHES_MAX, revision: 0 };
  const { rows, next, count } = await readKeyLevel(core, request);
  let isComplete = next === undefined;
  const matches = rows.flatMap((row): Match[] => {
    const bytes = Buffer.from(row.kind === 'key' ? row.key : row.prefix);
    const name = bytes.toString();
    // A link has only text. The list of keys can show the others.
    if (!bytes.equals(Buffer.from(name))) isComplete = false;
    else if (row.kind === 'folder')
      return [{ type: 'Folder', name, to: { under: name }, detail: counted(row.count, 'key') }];
    else return [{ type: 'Key', name, to: { under: name.slice(0, name.lastIndexOf('/') + 1), open: name } }];
    return [];
  });
  return {
    matches,
    more: isComplete ? [] : [{ text: `All ${counted(count, 'key')} with this prefix`, to: { under: term } }],
  };
}

async function findLease(core: SearchedCore, term: string): Promise<Matches> {
  if (!/^[0-7]?[\da-f]{1,15}$/i.test(term) || /^0+$/.test(term)) return { matches: [] };
  const id = BigInt(`0x${term}`);
  const lease = await core.leaseStatus(leaseIdOf(id), { keys: true }).catch((error: unknown) => {
    if (!(error instanceof CoreError && error.code === 'lease-not-found')) throw error;
  });
  if (lease === undefined || lease.remainingSeconds < 0) return { matches: [] };
  const name = id.toString(16);
  return { matches: [{ type: 'Lease', name, to: { open: name }, detail: counted(lease.keys.length, 'key') }] };
}
