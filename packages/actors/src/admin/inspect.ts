import type { Coordinator, ListOptions } from '@quorate/engines';
import { attach, type Context, readRecords, timeOfList, withTimeout } from '@quorate/engines/internal';
import { partitionOf } from '@quorate/patterns/partitioning';
import { type ActorProcessStatus, decodeDirectory } from '../directory/directory.ts';
import { decodeLease } from '../directory/process-lease.ts';
import { ALL_GROUPS, directoryKey, groupOfDirectory, leaseKey } from '../directory/record-keys.ts';
import { idOf, typeOf } from '../runtime/keys.ts';

/** A process that has called `startActors`. Its figures are those of its last lease renewal. */
export interface ActorProcess {
  /** Changes if the process loses its lease and joins again. */
  readonly id: string;
  /** The `host:port` at which the other processes reach it. A client does not listen, and has port 0. */
  readonly address: string;
  /** What it does. `expired` means that it has not renewed its lease, and that no other process has removed it yet. */
  readonly status: ActorProcessStatus | 'expired';
  /** The state version of each actor type that it has. */
  readonly types: Readonly<Record<string, number>>;
  /** The number of shards that it owns. */
  readonly shards: number;
  /** The number of actors in its memory. */
  readonly activeActors: number;
  /** The rate of requests to its actors. */
  readonly callsPerSecond: number;
  /** The number of reads that subscribers follow in it. The subscribers of one read in one process count once. */
  readonly subscriptions: number;
  /** When it last renewed its lease. Undefined if the lease has ended. */
  readonly renewedAt: Date | undefined;
}

/** The ownership of one shard. */
export interface ActorShard {
  /** The number of the shard, from 0. */
  readonly shard: number;
  /** The id of the owning process, if there is one. */
  readonly owner: string | undefined;
  /** Increases with each owner. */
  readonly generation: number;
  /** The id of the process that the shard is being handed to. */
  readonly movingTo: string | undefined;
}

/** One of the busiest actors of a process. */
export interface HotActor {
  /** The name of its type. */
  readonly type: string;
  /** Its id. */
  readonly id: string;
  /** The number of its shard. */
  readonly shard: number;
  /** The id of its process. */
  readonly process: string;
  /** The rate of its requests. */
  readonly callsPerSecond: number;
  /** The number of its requests that were waiting for a response. */
  readonly queued: number;
}

/** The state of one group of actors. */
export interface ActorGroup {
  /** The `group` option of `startActors`. */
  readonly name: string;
  /** The actor types that its processes have or have had, sorted. */
  readonly types: readonly string[];
  /** Its hosts by address, and then its clients. */
  readonly processes: readonly ActorProcess[];
  /** All its shards, by number. */
  readonly shards: readonly ActorShard[];
  /** Up to ten actors of each process, the busiest first. */
  readonly hotActors: readonly HotActor[];
}

const LIST_MS = 10_000;

const isClient = ({ status }: ActorProcess): number => Number(status === 'client');

/**
 * Lists the groups of actors with their processes, shards and busiest actors. It only reads from the backend, so it
 * works in any process and needs no actor types.
 */
export async function inspectActors<Tx>(
  shared: Coordinator<Tx>,
  options?: ListOptions,
): Promise<readonly ActorGroup[]> {
  const context = attach(shared, 'inspectActors');
  return withTimeout(context.env, timeOfList('inspectActors', options) ?? LIST_MS, 'listing the actors', async () => {
    const [listed, now] = await Promise.all([context.backend.records.list(ALL_GROUPS), context.serverClock.read()]);
    const names = listed.flatMap(({ key }) => groupOfDirectory(key) ?? []);
    return (await Promise.all(names.map((name) => inspectGroup(context, name, now)))).flat();
  });
}

/** Returns an empty list if the group does not exist. */
export async function inspectGroup(
  { backend: { records } }: Context<unknown>,
  name: string,
  now: number,
): Promise<ActorGroup[]> {
  const stored = await records.get(directoryKey(name));
  if (stored === undefined) return [];
  const { members, shards, types: formerTypes = [] } = decodeDirectory(stored.value);
  const leases = await readRecords(
    records,
    members.map(({ id }) => leaseKey(name, id)),
  );
  const processes: ActorProcess[] = [];
  const hotActors: HotActor[] = [];
  for (const { id, address, status, types, leaseMs } of members) {
    const record = leases.get(leaseKey(name, id));
    const lease = record && decodeLease(record.value);
    const load = lease !== undefined && now - lease.renewedAt < leaseMs ? lease : undefined;
    processes.push({
      id,
      address: `${address.host.includes(':') ? `[${address.host}]` : address.host}:${address.port}`,
      status: load === undefined ? 'expired' : status,
      types,
      shards: shards.filter(({ owner }) => owner === id).length,
      activeActors: load?.activeActors ?? 0,
      callsPerSecond: load?.callsPerSecond ?? 0,
      subscriptions: load?.subscriptions ?? 0,
      renewedAt: lease && new Date(lease.renewedAt),
    });
    for (const { actor, ...figures } of load?.hot ?? [])
      hotActors.push({
        type: typeOf(actor),
        id: idOf(actor),
        shard: partitionOf(actor, shards.length),
        process: id,
        ...figures,
      });
  }
  return [
    {
      name,
      types: [...new Set([...formerTypes, ...members.flatMap((member) => Object.keys(member.types))])].sort(),
      processes: processes.sort((a, b) => isClient(a) - isClient(b) || (a.address < b.address ? -1 : 1)),
      shards: shards.map(({ owner, generation, wanted }, shard) => ({
        shard,
        owner,
        generation,
        movingTo: wanted === owner ? undefined : wanted,
      })),
      hotActors: hotActors.sort((a, b) => b.callsPerSecond - a.callsPerSecond),
    },
  ];
}
