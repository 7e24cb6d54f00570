/** `health`: checks whether each node can serve clients. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client, CoreStatus, NodeHealth, StopAdvice, StoreHealth } from '@quorate/cluster/client';
import type { Command } from 'commander';
import { seconds } from '../support/arguments.ts';
import { Progress } from '../support/terminal.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';
import { byName } from './members.ts';
import { describeFailure } from './status.ts';

const POLL_MS = 250;
/** Keeps the progress within one line. */
const REASON_LENGTH_MAX = 55;
const INTERRUPTED = 'interrupted';

interface Health {
  readonly endpoint: string;
  readonly name: string | null;
  readonly healthy: boolean;
  /** Latency of a linearizable read through this node, or null if none succeeded. */
  readonly readMs: number | null;
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
  /** Null if the node did not respond. */
  readonly stores: readonly StoreHealth[] | null;
  /** Only with `--safe-to-stop`. */
  readonly stop?: StopAdvice | undefined;
}

interface HealthFlags extends ClientFlags {
  readonly cluster: boolean;
  readonly wait?: number;
  readonly safeToStop: boolean;
}

export function healthCommand(): Command {
  return clientCommand(
    'health',
    'check that each node has the data of all its stores and can serve reads; exits with 1 if a node is unhealthy or has an alarm',
    [
      'quorate health --endpoints 10.0.0.1:7410,10.0.0.2:7410',
      'quorate health --cluster   # check every member of the cluster',
      'quorate health --wait 60   # wait between the steps of a rolling restart',
      'quorate health --safe-to-stop --endpoints 10.0.0.2:7410   # before you stop that node or replace its disk',
    ],
  )
    .option('--cluster', 'check every member of the cluster instead of only the endpoints', false)
    .option('--safe-to-stop', 'also require that the other members can do without the node', false)
    .option('--wait <seconds>', 'retry for up to this long until all nodes are healthy', seconds)
    .option('--json', 'print the result as JSON', false)
    .action(async (flags: HealthFlags & { json: boolean }) => {
      const all = await untilHealthy(flags);
      if (flags.json) print(JSON.stringify(all, null, 2));
      else for (const health of all) print(lineOf(health));
      process.exitCode = all.length > 0 && all.every(({ healthy }) => healthy) ? 0 : 1;
    });
}

function lineOf({ endpoint, name, healthy, readMs, problems, warnings, stop }: Health): string {
  const verdict = healthy
    ? `healthy, read in ${readMs} ms${stop === undefined ? '' : ', safe to stop'}`
    : `${stop?.isSafe === false ? '' : 'unhealthy: '}${problems.join('; ')}`;
  return [endpoint, name ?? '?', [verdict, ...warnings.map((each) => `warning: ${each}`)].join('; ')].join('\t');
}

async function untilHealthy(flags: HealthFlags): Promise<readonly Health[]> {
  using progress = new Progress();
  const until = performance.now() + (flags.wait ?? 0) * 1000;
  for (;;) {
    const all = await checkAll(flags, performance.now() < until);
    const ill = all.filter(({ healthy }) => !healthy);
    const isInterrupted = ill.some(({ problems }) => problems.includes(INTERRUPTED));
    if ((all.length > 0 && ill.length === 0) || isInterrupted || performance.now() >= until) return all;
    const why = ill[0]?.problems[0]?.slice(0, REASON_LENGTH_MAX);
    const who = ill.map(({ endpoint, name }) => name ?? endpoint).join(', ') || 'any member';
    progress.show(() => `waiting for ${who}${why === undefined ? '' : `: ${why}`}`);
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

async function check(flags: HealthFlags, endpoint: string): Promise<Health> {
  let status: CoreStatus | undefined;
  let health: NodeHealth | undefined;
  let stop: StopAdvice | undefined;
  let readMs: number | null = null;
  const problems: string[] = [];
  try {
    const ended = await withClient({ ...flags, endpoints: endpoint, serializable: true }, async (client, signal) => {
      const { cluster } = client;
      // Sent together, so that the same node answers them all.
      [status, health, stop] = await Promise.all([
        cluster.status({ signal }),
        cluster.health({ signal }),
        flags.safeToStop ? cluster.stopAdvice({ signal }) : undefined,
      ]);
      if ([health, stop ?? health].some(({ memberId }) => memberId !== status!.memberId))
        throw new Error('the node stopped responding');
      if (stop?.isSafe === false) problems.push(`not safe to stop: ${stop.reason}`);
      problems.push(...problemsOf(health));
      if (status.raft.leader !== undefined) readMs = await timeRead(client, signal);
      return 0;
    });
    if (ended !== 0) problems.push(INTERRUPTED);
  } catch (error) {
    problems.push(describeFailure((error as Error).message));
  }
  const stores = health?.stores ?? null;
  const warnings = (stores ?? []).flatMap((store) =>
    store.problems.flatMap(({ severity, message }) => (severity === 'warning' ? message : [])),
  );
  const healthy = problems.length === 0 && readMs !== null;
  return { endpoint, name: status?.name ?? null, healthy, readMs, problems, warnings, stores, stop };
}

async function timeRead(client: Client, signal: AbortSignal): Promise<number> {
  const began = performance.now();
  await client.get('\0', { signal }).catch((error: { readonly code?: string }) => {
    // Permissions are checked after a majority has confirmed the read, so an authorisation error still proves health.
    if (error.code !== 'user-empty' && error.code !== 'permission-denied') throw error;
  });
  return Math.round((performance.now() - began) * 10) / 10;
}

/** The problems that make a node unhealthy. Warnings do not. */
export function problemsOf({ stores }: Pick<NodeHealth, 'stores'>): readonly string[] {
  return stores.flatMap(({ problems }) =>
    problems.flatMap(({ severity, message }) => (severity === 'warning' ? [] : message)),
  );
}
