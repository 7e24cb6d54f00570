/** `join`: processes that run, and do not know of each other, share data from then on. */
import { setTimeout as pause } from 'node:timers/promises';
import { CoreError } from '@quorate/cluster/client';
import type { DataClient, SeenMember } from '@quorate/cluster/store';
import type { Command } from 'commander';
import { address } from '../support/arguments.ts';
import { print } from '../support/with-client.ts';
import { type DataFlags, dataCommand, withData } from './with-data.ts';

const LOOK_MS = 200;
const PATIENCE_MS = 15_000;

/** What would come of it; undefined when they share data already. */
export function joiningText(ours: readonly SeenMember[], theirs: readonly SeenMember[]): string | undefined {
  const [here, there] = [namesOf(ours), namesOf(theirs)];
  if (there.some((name) => here.includes(name))) return undefined;
  return `${here.join(', ')} and ${there.join(', ')} will share data: each gets what the others have, and stores of the same name become one`;
}

export function joinCommand(): Command {
  return dataCommand('join', 'let processes that run and those at another address find each other, and share data', [
    'quorate join 10.0.0.6:7414 --dry-run                     # which processes would come together',
    'quorate join 10.0.0.6:7414 --endpoints 10.0.0.5:7414     # tells the process at 10.0.0.5',
  ])
    .argument('<address>', 'the data port of one of the others', address)
    .option('--dry-run', 'only say what would be done', false)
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
          return end('already-joined', namesOf(ours), 'they share data already: quorate members shows who is there');
        if (!flags.json) print(plan);
        if (flags.dryRun) return end('planned', namesOf(ours));
        await client.ask({ ask: 'join', seeds: [seed] });
        const members = await untilMet(client, theirs);
        end('joined', members, `${members.length} processes share data`);
      });
    });
}

/** Resolves with who is there, once the data of the others has come too; where that is much, when it is on its way. */
async function untilMet(client: DataClient, theirs: readonly SeenMember[]): Promise<string[]> {
  const { address: expected } = theirs.find(({ isSelf }) => isSelf)!;
  for (let waitedMs = LOOK_MS; ; waitedMs += LOOK_MS) {
    await pause(LOOK_MS);
    const members = await client.ask({ ask: 'members' });
    const there = namesOf(members);
    const isHeard = members.every(({ address, isHeard }) => isHeard !== false || address !== expected);
    if (there.includes(expected) && (isHeard || waitedMs >= PATIENCE_MS)) return there;
    if (waitedMs >= PATIENCE_MS)
      throw new CoreError(
        'unavailable',
        `they have not found each other within ${PATIENCE_MS / 1000} s: the data ports must be open for UDP too, and both sides must have the same \`cluster\` (--cluster-token)`,
      );
  }
}

function namesOf(members: readonly SeenMember[]): string[] {
  return members.flatMap(({ address, state }) => (state === 'alive' || state === 'suspect' ? [address] : []));
}
