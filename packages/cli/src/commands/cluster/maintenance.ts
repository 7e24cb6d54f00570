/** `compact`, `defrag` and `alarm`: reclaim space and resume writes. */

import type { Client, CoreStatus } from '@quorate/cluster/client';
import { revisionBefore } from '@quorate/cluster/core';
import { Command } from 'commander';
import { wholeNumber } from '../support/arguments.ts';
import { writeError } from '../support/output.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';
import { healthOfMembers } from './member-health.ts';
import { formatBytes } from './status.ts';

type Alarm = CoreStatus['alarms'][number];

/** Returns the current revision, using a linearizable read. */
async function currentRevision(client: Client, signal: AbortSignal): Promise<number> {
  return (await client.range('\0', { countOnly: true, signal })).revision;
}

/** Returns a member's status after it has caught up with the current revision. */
async function currentStatus(client: Client, signal: AbortSignal): Promise<CoreStatus> {
  await currentRevision(client, signal);
  return await client.cluster.status({ signal });
}

const formatUsage = ({ sizeBytes, quotaBytes }: CoreStatus): string =>
  `${formatBytes(sizeBytes)} of ${formatBytes(quotaBytes)} in use`;

function compactCommand(): Command {
  return clientCommand('compact', 'discard old revisions of keys to free space; current values are kept', [
    'quorate compact                # discard all history',
    'quorate compact 120000         # discard history up to that revision',
    'quorate compact --keep 10000   # keep the last 10,000 revisions',
  ])
    .argument('[revision]', 'discard history up to this revision (default: the current revision)', wholeNumber(1))
    .option('--keep <count>', 'number of past revisions to keep', wholeNumber(0))
    .action(async (revision: number | undefined, flags: ClientFlags & { keep?: number }, command: Command) => {
      if (revision !== undefined && flags.keep !== undefined) {
        command.error("error: a revision and '--keep <count>' cannot be used together");
      }
      process.exitCode = await withClient(flags, async (client, signal) => {
        const { compactRevision, revisionGaps = [] } = await currentStatus(client, signal);
        const upTo = revision ?? revisionBefore(await currentRevision(client, signal), flags.keep ?? 0, revisionGaps);
        // An explicit revision that is already compacted is reported as an error by the server. Otherwise this is a
        // no-op.
        if (revision === undefined && upTo <= Math.max(0, compactRevision)) {
          print(`nothing to compact: ${compactRevision > 0 ? `done up to revision ${compactRevision}` : 'no history'}`);
          return 0;
        }
        await client.compact(upTo, { signal });
        print(`compacted up to revision ${upTo}; ${formatUsage(await currentStatus(client, signal))}`);
        return 0;
      });
    });
}

function defragCommand(): Command {
  return clientCommand(
    'defrag',
    'report space usage; exists for etcd users, as Quorate needs no defragmentation',
  ).action(async (flags: ClientFlags) => {
    process.exitCode = await withClient(flags, async (client, signal) => {
      print('nothing to defragment: nodes reclaim free memory and disk space automatically');
      print(`${formatUsage(await currentStatus(client, signal))}; to free space, delete keys and run quorate compact`);
      return 0;
    });
  });
}

const memberName = (names: ReadonlyMap<number, string>, id: number): string =>
  id === 0 ? 'the cluster' : (names.get(id) ?? `member ${id}`);

/** Formats each alarm with its member's name, as in `no-space of a`. */
async function described(client: Client, alarms: readonly Alarm[], signal: AbortSignal): Promise<readonly string[]> {
  const names = new Map((await client.cluster.members({ signal })).map(({ id, name }) => [id, name]));
  return alarms.map(({ alarm, memberId }) => `${alarm} of ${memberName(names, memberId)}`);
}

/** The alarms of the other stores. Unlike the core's, they are not stored, and end with their cause. */
async function storeAlarms(client: Client, flags: ClientFlags, signal: AbortSignal) {
  return (await healthOfMembers(client, flags, signal)).flatMap(({ member, health }) => {
    if (health === undefined) writeError(`the alarms of ${member.name} are unknown: it does not respond\n`);
    return (health?.stores ?? []).flatMap(({ store, problems }) =>
      problems
        .filter(({ severity }) => store !== 'core' && severity === 'alarm')
        .map(({ code, message }) => ({ alarm: code, memberId: member.id, name: member.name, store, message })),
    );
  });
}

const storeAlarmLine = ({ alarm, name, store, message }: Awaited<ReturnType<typeof storeAlarms>>[number]): string =>
  `${alarm} of ${name} (${store}): ${message}`;

function alarmListCommand(): Command {
  return clientCommand('list', 'list the active alarms of all stores')
    .option('--json', 'print the result as JSON', false)
    .action(async (flags: ClientFlags & { json: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        const { alarms } = await currentStatus(client, signal);
        const others = await storeAlarms(client, flags, signal);
        const lines = [...(await described(client, alarms, signal)), ...others.map(storeAlarmLine)];
        print(flags.json ? JSON.stringify([...alarms, ...others], null, 2) : lines.join('\n') || 'no alarm');
        return 0;
      });
    });
}

function alarmDisarmCommand(): Command {
  return clientCommand('disarm', 'clear all alarms, so that the cluster accepts writes again', [
    'quorate alarm disarm   # after you have raised the quota',
  ])
    .option('--json', 'print the cleared alarms as JSON', false)
    .action(async (flags: ClientFlags & { json: boolean }) => {
      process.exitCode = await withClient(flags, async (client, signal) => {
        const disarmed: Alarm[] = [];
        for (const { alarm, memberId } of (await currentStatus(client, signal)).alarms) {
          disarmed.push(...(await client.cluster.alarm({ action: 'deactivate', alarm, memberId }, { signal })));
        }
        const others = await storeAlarms(client, flags, signal);
        for (const other of others) writeError(`ends only with its cause: ${storeAlarmLine(other)}\n`);
        if (flags.json) print(JSON.stringify(disarmed, null, 2));
        else if (disarmed.length === 0)
          print(`nothing disarmed: ${others.length === 0 ? 'there was' : 'the core has'} no alarm`);
        else {
          for (const line of await described(client, disarmed, signal)) print(`disarmed ${line}`);
          print(formatUsage(await currentStatus(client, signal)));
        }
        return 0;
      });
    });
}

export function maintenanceCommands(): readonly Command[] {
  const alarm = new Command('alarm').description(
    'list and clear alarms, which block writes when the storage quota is exceeded',
  );
  alarm.addCommand(alarmListCommand()).addCommand(alarmDisarmCommand());
  return [compactCommand(), defragCommand(), alarm];
}
