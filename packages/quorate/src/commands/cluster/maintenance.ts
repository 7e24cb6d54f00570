/** `compact defrag alarm`: room for new writes. */
import type { Client, CoreStatus } from '@quorate/cluster/client';
import { Command } from 'commander';
import { wholeNumber } from '../support/arguments.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';
import { formatBytes } from './status.ts';

type Alarm = CoreStatus['alarms'][number];

/** Of the present, as all members agree on it. */
async function presentRevision(client: Client, signal: AbortSignal): Promise<number> {
  return (await client.range('\0', { countOnly: true, signal })).revision;
}

/** What one member knows once it has caught up with the present. */
async function presentStatus(client: Client, signal: AbortSignal): Promise<CoreStatus> {
  await presentRevision(client, signal);
  return await client.cluster.status({ signal });
}

const room = ({ sizeBytes, quotaBytes }: CoreStatus): string =>
  `${formatBytes(sizeBytes)} of ${formatBytes(quotaBytes)} in use`;

function compactCommand(): Command {
  return clientCommand('compact', 'forget old versions of keys, which makes room; the present state stays', [
    'quorate compact                # all history up to now',
    'quorate compact 120000         # up to that revision',
    'quorate compact --keep 10000   # all but the last 10,000 revisions',
  ])
    .argument('[revision]', 'forget what was superseded up to it (default: the present one)', wholeNumber(1))
    .option('--keep <count>', 'how many revisions before the present one to keep', wholeNumber(0))
    .action(async (revision: number | undefined, flags: ClientFlags & { keep?: number }, command: Command) => {
      if (revision !== undefined && flags.keep !== undefined) {
        command.error("error: a revision and '--keep <count>' cannot be used together");
      }
      process.exitCode = await withClient(flags, async (client, signal) => {
        const { compactRevision } = await presentStatus(client, signal);
        const upTo = revision ?? (await presentRevision(client, signal)) - (flags.keep ?? 0);
        // Who asks for an exact revision wants to hear that it is gone; otherwise there is just nothing left to do.
        if (revision === undefined && upTo <= Math.max(0, compactRevision)) {
          print(`nothing to compact: ${compactRevision > 0 ? `done up to revision ${compactRevision}` : 'no history'}`);
          return 0;
        }
        await client.compact(upTo, { signal });
        print(`compacted up to revision ${upTo}; ${room(await presentStatus(client, signal))}`);
        return 0;
      });
    });
}

function defragCommand(): Command {
  return clientCommand(
    'defrag',
    'for those who know it from etcd: says that it is not needed, and what makes room',
  ).action(async (flags: ClientFlags) => {
    process.exitCode = await withClient(flags, async (client, signal) => {
      print('nothing to defragment: nodes give space back by themselves, in memory and on disk, as it becomes free');
      print(`${room(await presentStatus(client, signal))}; to make room, delete keys, then: quorate compact`);
      return 0;
    });
  });
}

const memberName = (names: ReadonlyMap<number, string>, id: number): string =>
  id === 0 ? 'the cluster' : (names.get(id) ?? `member ${id}`);

/** `no-space of a`, for each. */
async function described(client: Client, alarms: readonly Alarm[], signal: AbortSignal): Promise<readonly string[]> {
  const names = new Map((await client.cluster.members({ signal })).map(({ id, name }) => [id, name]));
  return alarms.map(({ alarm, memberId }) => `${alarm} of ${memberName(names, memberId)}`);
}

function alarmListCommand(): Command {
  return clientCommand('list', 'show the alarms that are raised')
    .option('--json', 'machine-readable', false)
    .action(async (flags: ClientFlags & { json: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        const { alarms } = await presentStatus(client, signal);
        if (flags.json) print(JSON.stringify(alarms, null, 2));
        else if (alarms.length === 0) print('no alarm');
        else for (const line of await described(client, alarms, signal)) print(line);
        return 0;
      });
    });
}

function alarmDisarmCommand(): Command {
  return clientCommand('disarm', 'take all alarms back, so that writes are served again', [
    'quorate compact && quorate alarm disarm   # after no-space: make room first',
  ])
    .option('--json', 'machine-readable: the alarms that were disarmed', false)
    .action(async (flags: ClientFlags & { json: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        const disarmed: Alarm[] = [];
        for (const { alarm, memberId } of (await presentStatus(client, signal)).alarms) {
          disarmed.push(...(await client.cluster.alarm({ action: 'deactivate', alarm, memberId }, { signal })));
        }
        if (flags.json) print(JSON.stringify(disarmed, null, 2));
        else if (disarmed.length === 0) print('nothing disarmed: there was no alarm');
        else {
          for (const line of await described(client, disarmed, signal)) print(`disarmed ${line}`);
          print(room(await presentStatus(client, signal)));
        }
        return 0;
      });
    });
}

export function maintenanceCommands(): readonly Command[] {
  const alarm = new Command('alarm').description('what stops writes until an operator has looked');
  alarm.addCommand(alarmListCommand()).addCommand(alarmDisarmCommand());
  return [compactCommand(), defragCommand(), alarm];
}
