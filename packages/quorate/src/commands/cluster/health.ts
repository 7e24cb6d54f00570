/** `health`: checks whether each node can serve clients. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client, CoreStatus } from '@quorate/cluster/client';
import type { Command } from 'commander';
import { seconds } from '../support/arguments.ts';
import { Progress } from '../support/terminal.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';
import { byName } from './members.ts';
import { describeFailure } from './status.ts';

const POLL_MS = 250;
const INTERRUPTED = 'interrupted';

interface Health {
  readonly endpoint: string;
  readonly name: string | null;
  readonly healthy: boolean;
  /** Latency of a linearizable read through this node, or null if none succeeded. */
  readonly readMs: number | null;
  readonly problems: readonly string[];
}

interface HealthFlags extends ClientFlags {
  readonly cluster: boolean;
  readonly wait?: number;
}

export function healthCommand(): Command {
  return clientCommand(
    'health',
    'check that each node can serve reads; exits with 1 if a node is unhealthy or has an alarm',
    [
      'quorate health --endpoints 10.0.0.1:7410,10.0.0.2:7410',
      'quorate health --cluster   # check every member of the cluster',
      'quorate health --wait 60   # wait between the steps of a rolling restart',
    ],
  )
    .option('--cluster', 'check every member of the cluster instead of only the endpoints', false)
    .option('--wait <seconds>', 'retry for up to this long until all nodes are healthy', seconds)
    .option('--json', 'print the result as JSON', false)
    .action(async (flags: HealthFlags & { json: boolean }) => {
      const all = await untilHealthy(flags);
      if (flags.json) print(JSON.stringify(all, null, 2));
      for (const { endpoint, name, healthy, readMs, problems } of flags.json ? [] : all) {
        print(
          [endpoint, name ?? '?', healthy ? `healthy, read in ${readMs} ms` : `unhealthy: ${problems.join('; ')}`].join(
            '\t',
          ),
        );
      }
      process.exitCode = all.length > 0 && all.every(({ healthy }) => healthy) ? 0 : 1;
    });
}

async function untilHealthy(flags: HealthFlags): Promise<readonly Health[]> {
  using progress = new Progress();
  const until = performance.now() + (flags.wait ?? 0) * 1000;
  for (;;) {
    const all = await checkAll(flags, performance.now() < until);
    const ill = all.filter(({ healthy }) => !healthy);
    const isInterrupted = ill.some(({ problems }) => problems.includes(INTERRUPTED));
    if ((all.length > 0 && ill.length === 0) || isInterrupted || performance.now() >= until) return all;
    progress.show(() => `waiting for ${ill.map(({ endpoint, name }) => name ?? endpoint).join(', ') || 'any member'}`);
    await pause(POLL_MS);
  }
}

/**
 * With `willRetry`, a failure to list the members yields an empty result instead of an error, so the caller retries.
 */
async function checkAll(flags: HealthFlags, willRetry: boolean): Promise<readonly Health[]> {
  let endpoints: readonly string[] = flags.endpoints.split(',');
  try {
    if (flags.cluster) endpoints = await membersOf(flags);
  } catch (error) {
    if (!willRetry) throw error;
    return [];
  }
  return await Promise.all(endpoints.filter((endpoint) => endpoint !== '').map((one) => check(flags, one)));
}

/** Returns the members' addresses. Any member can list them, even without a leader. */
async function membersOf(flags: ClientFlags): Promise<readonly string[]> {
  let found: readonly string[] = [];
  await withClient({ ...flags, serializable: true }, async (client, signal) => {
    found = byName(await client.cluster.members({ signal })).map(({ peerAddress }) => peerAddress);
    return 0;
  });
  return found;
}

async function check(flags: ClientFlags, endpoint: string): Promise<Health> {
  let status: CoreStatus | undefined;
  let readMs: number | null = null;
  const problems: string[] = [];
  try {
    const ended = await withClient({ ...flags, endpoints: endpoint, serializable: true }, async (client, signal) => {
      status = await client.cluster.status({ signal });
      problems.push(...problemsOf(status));
      if (status.raft.leader !== undefined) readMs = await timeRead(client, signal);
      return 0;
    });
    if (ended !== 0) problems.push(INTERRUPTED);
  } catch (error) {
    problems.push(describeFailure((error as Error).message));
  }
  return { endpoint, name: status?.name ?? null, healthy: problems.length === 0 && readMs !== null, readMs, problems };
}

async function timeRead(client: Client, signal: AbortSignal): Promise<number> {
  const began = performance.now();
  await client.get('\0', { signal }).catch((error: { readonly code?: string }) => {
    // Permissions are checked after a majority has confirmed the read, so an authorisation error still proves health.
    if (error.code !== 'user-empty' && error.code !== 'permission-denied') throw error;
  });
  return Math.round((performance.now() - began) * 10) / 10;
}

export function problemsOf({ removed, starting, raft, alarms }: CoreStatus): readonly string[] {
  if (removed === true) return ['this node was removed from the cluster'];
  return [
    ...(raft.leader === undefined ? ['no leader is known'] : []),
    ...(starting === true ? ['this node is still starting: its shared data may be catching up'] : []),
    ...(raft.damaged ? ['the log is damaged or incomplete: waiting for the leader to repair it'] : []),
    ...alarms.map(({ alarm }) => `alarm ${alarm} is active: fix the cause, then run quorate alarm disarm`),
  ];
}
