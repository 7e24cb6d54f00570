/** `join`: merges two running groups of processes, so that they share data from then on. */
import { setTimeout as pause } from 'node:timers/promises';
import { CoreError } from '@quorate/cluster/client';
import type { DataClient, SeenMember } from '@quorate/cluster/store';
import type { Command } from 'commander';
import { address } from '../support/arguments.ts';
import { print } from '../support/with-client.ts';
import { type DataFlags, dataCommand, withData } from './with-data.ts';

const POLL_MS = 200;
const TIMEOUT_MS = 15_000;

/** Describes the effect of the merge. Returns undefined if the two groups already share data. */
export function joiningText(ours: readonly SeenMember[], theirs: readonly SeenMember[]): string | undefined {
  const [here, there] = [namesOf(ours), namesOf(theirs)];
  if (there.some((name) => here.includes(name))) return undefined;
  return `${here.join(', ')} and ${there.join(', ')} will share data: each group receives the other's data, and stores with the same name are merged`;
}

export function joinCommand(): Command {
  return dataCommand('join', 'merge two running groups of processes so that they share data', [
    'quorate join 10.0.0.6:7414 --dry-run                     # show which processes would be merged',
    'quorate join 10.0.0.6:7414 --endpoints 10.0.0.5:7414     # merge the groups of these two processes',
  ])
    .argument('<address>', 'data address (host:port) of a process in the other group', address)
    .option('--dry-run', 'print the plan without applying it', false)
    .action(async (seed: string, flags: DataFlags & { dryRun: boolean }) => {
      await withData(flags, async (client, connect) => {
        using other = await connect(seed);
        const [theirs, ours] = [await other.ask({ ask: 'members' }), await client.ask({ ask: 'members' })];
        const end = (
          outcome: 'already-joined' | 'planned' | 'joined',
          members: readonly string[],
          text?: string,
        ): void => {
          if (flags.json)
            print(JSON.stringify({ outcome, ours: namesOf(ours), theirs: namesOf(theirs), members }, null, 2));
          else if (text !== undefined) print(text);
        };
        const plan = joiningText(ours, theirs);
        if (plan === undefined)
          return end('already-joined', namesOf(ours), 'these processes already share data; quorate members lists them');
        if (!flags.json) print(plan);
        if (flags.dryRun) return end('planned', namesOf(ours));
        await client.ask({ ask: 'join', seeds: [seed] });
        const members = await untilMet(client, theirs);
        end('joined', members, `${members.length} processes share data`);
      });
    });
}

/**
 * Resolves with the merged member list once the other group's data has arrived. If that takes too long, it is enough
 * that the groups see each other.
 */
async function untilMet(client: DataClient, theirs: readonly SeenMember[]): Promise<string[]> {
  const { address: expected } = theirs.find(({ isSelf }) => isSelf)!;
  for (let waitedMs = POLL_MS; ; waitedMs += POLL_MS) {
    await pause(POLL_MS);
    const members = await client.ask({ ask: 'members' });
    const there = namesOf(members);
    const isHeard = members.every(({ address, isHeard }) => isHeard !== false || address !== expected);
    if (there.includes(expected) && (isHeard || waitedMs >= TIMEOUT_MS)) return there;
    if (waitedMs >= TIMEOUT_MS)
      throw new CoreError(
        'unavailable',
        `the groups did not connect within ${TIMEOUT_MS / 1000} s: check that the data ports are open for UDP as well as TCP, and that both use the same \`cluster\` (--cluster-token)`,
      );
  }
}

function namesOf(members: readonly SeenMember[]): string[] {
  return members.flatMap(({ address, state }) => (state === 'alive' || state === 'suspect' ? [address] : []));
}
