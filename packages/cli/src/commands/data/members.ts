/** `members`, `ring` and related commands, which inspect and change the group of processes that share data. */
import type { SeenMember, SeenPartition, SeenRing } from '@quorate/cluster/store';
import type { Command } from 'commander';
import { columns } from '../support/columns.ts';
import { joinCommand } from './join.ts';
import { leaveCommand } from './leave.ts';
import { ageOf, type DataFlags, dataCommand, show, withData } from './with-data.ts';

const STATES: Readonly<Record<SeenMember['state'], string>> = {
  alive: 'alive',
  suspect: 'suspected',
  dead: 'dead',
  left: 'left',
};

/** Display limit for the suspicion level, which grows without bound. */
const SUSPICION_SHOWN = 99;

export function membersText(members: readonly SeenMember[], nowMs: number): string {
  const rows = members.map((member) => {
    const { address, state, sinceMs, startedMs } = member;
    const started = new Date(startedMs).toISOString().slice(0, 19);
    return [address, STATES[state], ageOf(sinceMs, nowMs), started, noteOf(member)];
  });
  return columns([['ADDRESS', 'STATE', 'SINCE', 'STARTED (UTC)', 'NOTES'], ...rows]);
}

function noteOf({ state, isSelf, isConnected, isHeard, suspicion = 0 }: SeenMember): string {
  const isThere = state === 'alive' || state === 'suspect';
  if (isSelf) return 'responded';
  if (isThere && !isConnected) return 'no replication connection';
  if (suspicion !== 0)
    return `not responding, suspicion ${suspicion > SUSPICION_SHOWN ? `above ${SUSPICION_SHOWN}` : suspicion}`;
  return isThere && isHeard === false ? 'initial sync in progress' : '';
}

export function ringText({ keepers, partitions }: SeenRing): string {
  // A draining or dead process is no longer on the ring, but may still own partitions.
  const names = new Set([...keepers.map(({ name }) => name), ...partitions.flatMap(({ owners }) => owners)]);
  if (names.size === 0) return 'no store sets replicas: every process has all the data\n';
  const counts = [...new Set(partitions.map(({ replicas }) => replicas))].sort((a, b) => a - b);
  const rows = [...names].sort().map((name) => {
    const zone = keepers.find((keeper) => keeper.name === name)?.zone ?? '-';
    const kept = counts.map((replicas) => {
      const own = partitions.filter((each) => each.replicas === replicas);
      const now = own.filter(({ owners }) => owners.includes(name)).length;
      const coming = own.filter(({ owners, next }) => next.includes(name) && !owners.includes(name)).length;
      return coming === 0 ? String(now) : `${now} +${coming}`;
    });
    return [name, zone, ...kept];
  });
  const moving = partitions.filter(isMoving).length;
  const heads = counts.map((replicas) => (replicas === 1 ? '1 REPLICA' : `${replicas} REPLICAS`));
  const last = moving === 0 ? '' : `partitions being moved: ${moving}\n`;
  const committed = partitions.filter(({ isCommitted }) => isCommitted).length;
  const latest = Math.max(...partitions.map(({ epoch }) => epoch));
  const core =
    committed === 0
      ? ''
      : `committed by the core: ${committed} of ${partitions.length} partitions, up to epoch ${latest}\n`;
  return `${columns([['ADDRESS', 'ZONE', ...heads], ...rows])}${core}${last}`;
}

/** A partition is not moving if `next` is empty or has the same members as `owners`. */
function isMoving({ owners, next }: SeenPartition): boolean {
  return next.length > 0 && [...owners, ...next].some((name) => !owners.includes(name) || !next.includes(name));
}

export function dataMemberCommands(): readonly Command[] {
  return [
    dataCommand('members', 'list the processes that share data, with their state and uptime').action(
      async (flags: DataFlags) => {
        const members = await withData(flags, (client) => client.ask({ ask: 'members' }));
        show(flags, members, (all) => membersText(all, Date.now()));
      },
    ),
    dataCommand('ring', 'show how the partitions of stores with replicas are distributed over the processes').action(
      async (flags: DataFlags) => show(flags, await withData(flags, (client) => client.ask({ ask: 'ring' })), ringText),
    ),
    joinCommand(),
    leaveCommand('leave'),
    leaveCommand('drain'),
  ];
}
