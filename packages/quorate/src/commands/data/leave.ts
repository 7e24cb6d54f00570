/** `leave`, also called `drain`: a process gives away what it keeps, before it is stopped for good. */
import { setTimeout as pause } from 'node:timers/promises';
import { CoreError } from '@quorate/cluster/client';
import { type DataClient, DataHandshakeError, type SeenMember, type SeenRing } from '@quorate/cluster/store';
import type { Command } from 'commander';
import { address } from '../support/arguments.ts';
import { pluralize } from '../support/pluralize.ts';
import { print } from '../support/with-client.ts';
import { type DataFlags, dataCommand, withData } from './with-data.ts';

const LOOK_MS = 250;
const GONE = 'only a process that runs can leave: one that has died is replaced by itself, which quorate ring shows';

interface Leaving {
  readonly plan: string;
  /** How many it keeps, is to keep, or holds for others. */
  readonly partitions: number;
  /** Who gets them. */
  readonly takers: readonly string[];
}

/** What would come of it; an `objection` when it would have no end, or leave data behind. `lent`: partitions that it holds for others. */
export function leavingText(
  leaving: string,
  members: readonly SeenMember[],
  { keepers, partitions }: SeenRing,
  lent: number = 0,
): { readonly objection: string } | Leaving {
  const others = members.filter(({ address, state, isConnected }) => {
    return address !== leaving && state === 'alive' && isConnected;
  });
  if (others.length === 0)
    return { objection: `nobody else is there who could take what ${leaving} has: start another process first` };
  const kept = partitions.filter(({ owners, next }) => [...owners, ...next].includes(leaving));
  const takers = keepers
    .map(({ name }) => name)
    .filter((name) => others.some(({ address }) => address === name))
    .sort();
  const replicas = Math.max(0, ...kept.map((partition) => partition.replicas));
  // More than half of the copies.
  const least = Math.floor(replicas / 2) + 1;
  if (kept.length > 0 && takers.length < least)
    return {
      objection: `stores with replicas: ${replicas} need ${pluralize(least, 'other that uses', 'others that use')} them, and there ${takers.length > 1 ? 'are' : 'is'} ${takers.join(', ') || 'none'}: start another process first`,
    };
  const copies = takers.length < replicas ? `; then there are ${takers.length} copies instead of ${replicas}` : '';
  const given = `gives ${pluralize(kept.length, 'partition')} to ${takers.join(', ')}${copies}`;
  const lacking = others.filter(({ isHeard }) => isHeard === false).map(({ address }) => address);
  const deeds = [
    ...(kept.length > 0 ? [given] : []),
    ...(lent > 0 ? [`gives back what it holds for others, of ${pluralize(lent, 'partition')}`] : []),
    ...(lacking.length > 0 ? [`waits until its data has reached ${lacking.join(', ')}`] : []),
  ];
  const plan = `${leaving} ${deeds.join('; it ') || 'keeps nothing that others lack'}`;
  return { plan, partitions: kept.length + lent, takers: kept.length > 0 ? takers : [] };
}

export function leftText(left: number): string {
  return left === 0
    ? 'it keeps nothing any more: stop it'
    : `${pluralize(left, 'partition is', 'partitions are')} left`;
}

/** Undefined when all copies are there. */
export function shortText({ partitions }: SeenRing): string | undefined {
  const { length } = partitions.filter(({ owners, replicas }) => owners.length < replicas);
  return length === 0
    ? undefined
    : `${pluralize(length, 'partition has', 'partitions have')} fewer copies than replicas says`;
}

async function drain(client: DataClient, tell: (text: string) => void): Promise<void> {
  for (let before = 0; ; ) {
    const { left, isDone = left === 0 } = await client.ask({ ask: 'drain' });
    if (isDone) break;
    if (left > 0 && left !== before) tell(leftText(left));
    before = left;
    await pause(LOOK_MS);
  }
  // One who was to take them may have gone meanwhile.
  const short = shortText(await client.ask({ ask: 'ring' }));
  if (short !== undefined) tell(short);
  tell(leftText(0));
}

export function leaveCommand(name: string): Command {
  return dataCommand(name, 'see to it that others have all that a process has, before it is stopped for good', [
    `quorate ${name} 10.0.0.3:7414 --dry-run   # what would be given to whom`,
    `quorate ${name} 10.0.0.3:7414`,
  ])
    .argument('<address>', 'its data port, as quorate members shows it', address)
    .option('--dry-run', 'only say what would be done', false)
    .action(async (endpoints: string, flags: DataFlags & { dryRun: boolean }) => {
      let isReached = false;
      await withData({ ...flags, endpoints }, async (client) => {
        isReached = true;
        const members = await client.ask({ ask: 'members' });
        // It may be reached at another address than the one that others know.
        const leaving = members.find(({ isSelf }) => isSelf)!.address;
        const { partitionsLent } = await client.ask({ ask: 'figures' });
        const said = leavingText(leaving, members, await client.ask({ ask: 'ring' }), partitionsLent);
        if ('objection' in said) throw new Error(said.objection);
        const { plan, ...facts } = said;
        const tell = flags.json ? () => {} : print;
        tell(plan);
        if (!flags.dryRun) await drain(client, tell);
        const outcome = flags.dryRun ? 'planned' : 'drained';
        if (flags.json) print(JSON.stringify({ outcome, address: leaving, ...facts }, null, 2));
      }).catch((error: unknown) => {
        if (isReached || !(error instanceof CoreError) || error instanceof DataHandshakeError) throw error;
        throw new CoreError(error.code, `${error.message}; ${GONE}`);
      });
    });
}
