/**
 * Checks whether the server may evict Quorate's keys when it is short of memory. It uses `INFO`, because `CONFIG` is
 * often disabled.
 */

import { waitAtMost } from '@quorate/env/async';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { codeOf, type IoredisClient, isCluster, type RedisClient, type Run } from './client.ts';
import { scriptOf } from './script.ts';

/** KEYS: any key, which selects the node in a cluster. */
const MEMORY = scriptOf(`return redis.call('info', 'memory')`);

/** A node that takes longer to report its policy is not checked, so that it cannot block the others. */
const NODES_MAX_MS = 2000;

interface Eviction {
  /** What a full server evicts. Leases are among the keys that have a TTL. */
  readonly loses: 'nothing' | 'leases' | 'everything';
  readonly policy: string;
}

/** Undefined if this user may not ask, or the reply is incomplete. */
async function readEviction(run: Run, keys: readonly string[]): Promise<Eviction | undefined> {
  if (keys.length === 0) return undefined;
  let memory: string;
  try {
    memory = String(await run(MEMORY, keys.slice(0, 1)));
  } catch (error) {
    const { retryable, reason, cause } = error as EngineError;
    const code = codeOf(cause);
    // Only a server that has accepted the login can refuse because of this user's permissions.
    const isAdmitted = code !== undefined && !['WRONGPASS', 'NOAUTH', 'MOVED', 'DENIED'].includes(code);
    if (retryable || !isAdmitted || reason === 'scripts-unsupported') throw error;
    return readEviction(run, keys.slice(1));
  }
  return evictionIn(memory);
}

function evictionIn(memory: string): Eviction | undefined {
  const policy = /^maxmemory_policy:(\S+)/m.exec(memory)?.[1] ?? 'unknown';
  const bound = /^maxmemory:(\d+)/m.exec(memory)?.[1];
  if (bound === '0' || policy === 'noeviction') return { loses: 'nothing', policy };
  if (bound === undefined || policy === 'unknown') return undefined;
  if (policy.startsWith('allkeys-')) return { loses: 'everything', policy };
  return { loses: policy.startsWith('volatile-') ? 'leases' : 'nothing', policy };
}

const UNCHECKED =
  "Redis: cannot check the eviction policy, because INFO is denied or incomplete, or this user cannot access Quorate's keys: make sure that maxmemory-policy is noeviction, and set { eviction: 'accept' }, or ?eviction=accept in a backend URL";

/** What to do if the server's `maxmemory-policy` can evict keys. */
export type OnEviction = 'refuse' | 'warn' | 'accept';

/** Resolves to undefined if the server may be used. It is routed by the first of `keys` that this user may access. */
export async function evictionRefusal(
  run: Run,
  keys: readonly string[],
  reaction: OnEviction | undefined,
  warnings: Warnings,
): Promise<EngineError | undefined> {
  if (reaction === 'accept') return undefined;
  const eviction = await readEviction(run, keys);
  if (eviction === undefined) warnings.emit('QUORATE_REDIS_EVICTION', UNCHECKED);
  return eviction && react(eviction, 'this server', reaction, warnings);
}

/** The parts of the cluster clients of ioredis and `redis` that reach single nodes. */
interface ClusterClient {
  nodes?(role: 'master'): readonly (IoredisClient & { readonly options: { host?: string; port?: number } })[];
  readonly masters?: readonly { readonly address?: string }[];
  nodeClient?(node: object): Promise<{ sendCommand(command: string[]): Promise<unknown> }>;
}

/** Checks every primary of a cluster, because queues, streams and rate limits are spread over all of them. */
export async function clusterEvictionRefusal(
  env: EngineEnv,
  client: RedisClient,
  reaction: OnEviction | undefined,
  warnings: Warnings,
): Promise<EngineError | undefined> {
  const cluster = client as ClusterClient;
  if (reaction === 'accept' || !isCluster(client)) return undefined;
  const replies = new Map<string | undefined, unknown>();
  const asking =
    cluster.masters?.map(async (node) =>
      replies.set(node.address, await (await cluster.nodeClient!(node)).sendCommand(['INFO', 'memory'])),
    ) ??
    cluster
      .nodes?.('master')
      .map(async (node) => replies.set(`${node.options.host}:${node.options.port}`, await node.call('info', 'memory')));
  await waitAtMost(env, NODES_MAX_MS, Promise.allSettled(asking ?? []));
  for (const [address, reply] of replies) {
    const eviction = evictionIn(String(reply));
    const refusal = eviction && react(eviction, `the node ${address}`, reaction, warnings);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

function react(
  { loses, policy }: Eviction,
  server: string,
  reaction: OnEviction | undefined,
  warnings: Warnings,
): EngineError | undefined {
  if (loses === 'nothing') return undefined;
  const what =
    loses === 'leases'
      ? 'held locks, which others can then acquire, and expiring values, whose keys stay listed until they expire'
      : 'queued jobs, locks, records and logs';
  const message = `Redis: when its memory is full, ${server} evicts ${what}: set its maxmemory-policy to noeviction, not ${policy}`;
  if (reaction === 'warn') return void warnings.emit('QUORATE_REDIS_EVICTION', message);
  const advice = "accept that with { eviction: 'accept' }, or ?eviction=accept in a backend URL";
  return new EngineError('refused', `${message}, or ${advice}`);
}
