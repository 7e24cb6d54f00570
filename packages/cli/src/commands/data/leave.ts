/** `leave` and its alias `drain`: move a process's data to other processes before it is stopped permanently. */
import { setTimeout as pause } from 'node:timers/promises';
import { CoreError } from '@quorate/cluster/client';
import { type DataClient, DataHandshakeError, type SeenMember, type SeenRing } from '@quorate/cluster/store';
import type { Command } from 'commander';
import { address } from '../support/arguments.ts';
import { pluralize } from '../support/pluralize.ts';
import { print } from '../support/with-client.ts';
import { type DataFlags, dataCommand, withData } from './with-data.ts';

const DESCRIPTION = 'move the data of a process to other processes before stopping it permanently';
const POLL_MS = 250;
const GONE = 'only a running process can leave; a dead one is replaced automatically, as quorate ring shows';

interface Leaving {
  readonly plan: string;
  /** Number of partitions that the process owns, is about to own, or holds on behalf of others. */
  readonly partitions: number;
  /** Addresses of the processes that receive the partitions. */
  readonly takers: readonly string[];
}

/**
 * Plans the departure of a process. Returns an `objection` if draining could not finish or would lose data. `lent` is
 * the number of partitions that it holds on behalf of others.
 */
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
    return { objection: `no other process can take over the data of ${leaving}: start another process first` };
  const kept = partitions.filter(({ owners, next }) => [...owners, ...next].includes(leaving));
  const takers = keepers
    .map(({ name }) => name)
    .filter((name) => others.some(({ address }) => address === name))
    .sort();
  const replicas = Math.max(0, ...kept.map((partition) => partition.replicas));
  // A majority of the replicas must remain.
  const least = Math.floor(replicas / 2) + 1;
  if (kept.length > 0 && takers.length < least)
    return {
      objection: `stores with replicas: ${replicas} need ${pluralize(least, 'other process that uses', 'other processes that use')} them, and there ${takers.length > 1 ? 'are' : 'is'} ${takers.join(', ') || 'none'}: start another process first`,
    };
  const copies = takers.length < replicas ? `, leaving ${takers.length} replicas instead of ${replicas}` : '';
  const given = `moves ${pluralize(kept.length, 'partition')} to ${takers.join(', ')}${copies}`;
  const lacking = others.filter(({ isHeard }) => isHeard === false).map(({ address }) => address);
  const deeds = [
    ...(kept.length > 0 ? [given] : []),
    ...(lent > 0 ? [`hands back the data of ${pluralize(lent, 'partition')} that it holds for other processes`] : []),
    ...(lacking.length > 0 ? [`waits until its data has reached ${lacking.join(', ')}`] : []),
  ];
  const plan = `${leaving} ${deeds.join('; it ') || 'has no data that other processes lack'}`;
  return { plan, partitions: kept.length + lent, takers: kept.length > 0 ? takers : [] };
}

export function leftText(left: number): string {
  return left === 0
    ? 'the process is drained and can be stopped'
    : `${pluralize(left, 'partition is', 'partitions are')} left`;
}

/** Describes under-replicated partitions. Returns undefined if there are none. */
export function shortText({ partitions }: SeenRing): string | undefined {
  const { length } = partitions.filter(({ owners, replicas }) => owners.length < replicas);
  return length === 0 ? undefined : `${pluralize(length, 'partition is', 'partitions are')} under-replicated`;
}

async function drain(client: DataClient, tell: (text: string) => void): Promise<void> {
  for (let before = 0; ;) {
    const { left, isDone = left === 0 } = await client.ask({ ask: 'drain' });
    if (isDone) break;
    if (left > 0 && left !== before) tell(leftText(left));
    before = left;
    await pause(POLL_MS);
  }
  // A process that was to receive partitions may have failed in the meantime.
  const short = shortText(await client.ask({ ask: 'ring' }));
  if (short !== undefined) tell(short);
  tell(leftText(0));
}

export function leaveCommand(name: string): Command {
  return dataCommand(name, name === 'leave' ? DESCRIPTION : 'alias of leave', [
    `quorate ${name} 10.0.0.3:7414 --dry-run   # show which partitions would move`,
    `quorate ${name} 10.0.0.3:7414`,
  ])
    .argument('<address>', 'data address of the process, as listed by quorate members', address)
    .option('--dry-run', 'print the plan without applying it', false)
    .action(async (endpoints: string, flags: DataFlags & { dryRun: boolean }) => {
      let isReached = false;
      await withData({ ...flags, endpoints }, async (client) => {
        isReached = true;
        const members = await client.ask({ ask: 'members' });
        // The address that we connected to may differ from the one that the process advertises.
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
