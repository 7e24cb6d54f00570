/**
 * The directory of a group: its processes, and the owner of each shard. It is one record, which any process changes by
 * compare-and-set, so no leader is needed. This file has its transitions, as pure functions.
 *
 * A shard moves in two steps. A change of membership sets `wanted`. The owner then stops the shard's actors and
 * releases it, which assigns it to the wanted process under a new generation. Removing a process releases its shards.
 */
import { type ActorShardFence, EngineError } from '@quorate/engines';
import type { Address } from '@quorate/env';
import { placeEvenly } from '@quorate/patterns/actors';

/**
 * What a process does in its group.
 *
 * - `joining`: it waits for another process to connect to it.
 * - `active`: it hosts actors.
 * - `isolated`: it has no connection to the others, so it hosts actors only if no process is active.
 * - `client`: it only calls actors. It connects to the hosts, and they ignore it.
 * - `leaving`: it is handing over its shards.
 */
export type ActorProcessStatus = 'joining' | 'active' | 'isolated' | 'client' | 'leaving';

/** The state version of each actor type. */
export type TypeVersions = Readonly<Record<string, number>>;

export interface Member {
  /** Identifies one lease. A process that has lost its lease joins again with another id. */
  readonly id: string;
  /** The process's id in the transport. */
  readonly node: number;
  readonly address: Address;
  readonly status: ActorProcessStatus;
  readonly leaseMs: number;
  readonly types: TypeVersions;
}

export interface Shard {
  readonly owner: string | undefined;
  readonly generation: number;
  readonly wanted: string | undefined;
}

export interface Directory {
  /** The pre-shared key of connections between the processes. */
  readonly secret: string;
  readonly members: readonly Member[];
  readonly shards: readonly Shard[];
  /** The types that its processes have had, so that operators can list the actors while none is running. */
  readonly types?: readonly string[] | undefined;
  /** Set if a client has created it. The first host then chooses the number of shards. */
  readonly isProvisional?: true | undefined;
}

export interface DirectoryChange {
  /** The current entry of the process that makes the change. */
  readonly self: Member | undefined;
  /** Members whose leases have ended. */
  readonly removed: readonly string[];
  /** Shards that their owner has stopped serving. */
  readonly released: readonly ActorShardFence[];
}

const TYPES_MAX = 200;

export const emptyDirectory = (shards: number, secret: string): Directory => ({
  secret,
  members: [],
  shards: Array.from({ length: shards }, () => ({ owner: undefined, generation: 0, wanted: undefined })),
});

/**
 * Returns the changed directory, or the same object if there is nothing to change.
 *
 * @param now The server's time. Generations follow it, so that they increase even if a failover has lost the last ones.
 */
export function applyChange(
  directory: Directory,
  { self, removed, released }: DirectoryChange,
  now: number,
): Directory {
  const others = directory.members.filter(({ id }) => id !== self?.id && !removed.includes(id));
  const members = self === undefined ? others : [...others, self];
  const previous = directory.members.find(({ id }) => id === self?.id);
  const isChanged = members.length !== directory.members.length || previous?.status !== self?.status;
  const isReplanned = isChanged && !haveSameHosts(directory.members, members);
  const free = new Set(
    released
      .filter(({ shard, generation }) => directory.shards[shard]?.generation === generation)
      .map(({ shard }) => shard),
  );
  if (!isChanged && free.size === 0) return directory;
  const ids = new Set<string | undefined>(members.map(({ id }) => id));
  const owners = directory.shards.map(({ owner }) => (ids.has(owner) ? owner : undefined));
  const plan = isReplanned ? place(owners, members) : directory.shards.map(({ wanted }) => wanted);
  const shards = directory.shards.map(({ owner, generation }, shard): Shard => {
    const wanted = plan[shard];
    const isKept = owners[shard] !== undefined && !free.has(shard);
    if (isKept || (owner === undefined && wanted === undefined)) return { owner, generation, wanted };
    return { owner: wanted, generation: Math.max(generation + 1, now), wanted };
  });
  const names = directory.members.concat(members).flatMap((member) => Object.keys(member.types));
  const types = [...new Set([...names, ...(directory.types ?? [])])].slice(0, TYPES_MAX).sort();
  return { ...directory, members, shards, types };
}

export const isHost = ({ status }: Member): boolean => status !== 'client';

function haveSameHosts(before: readonly Member[], after: readonly Member[]): boolean {
  const [a, b] = [before, after].map((members) => members.filter(isHost).map(({ id, status }) => `${id} ${status}`));
  return String(a!.sort()) === String(b!.sort());
}

function place(owners: readonly (string | undefined)[], members: readonly Member[]): readonly (string | undefined)[] {
  const active = members.filter(({ status }) => status === 'active');
  const candidates = active.length > 0 ? active : members.filter(({ status }) => status === 'isolated');
  // During a deployment, a shard must not move to code that cannot open the states that newer code has written.
  const hosts = candidates.filter(({ types }) => !candidates.some((other) => isNewer(other.types, types)));
  if (hosts.length === 0) return owners.map(() => undefined);
  const nodes = hosts.map(({ id }) => ({ id }));
  return placeEvenly(owners, nodes);
}

const covers = (a: TypeVersions, b: TypeVersions): boolean =>
  Object.entries(b).every(([type, version]) => Object.hasOwn(a, type) && a[type]! >= version);

const isNewer = (a: TypeVersions, b: TypeVersions): boolean => covers(a, b) && !covers(b, a);

/** Whether each process has a type that the other lacks. No placement could then serve all actors of a shard. */
export const areIncompatible = (a: TypeVersions, b: TypeVersions): boolean =>
  Object.keys(a).some((type) => !Object.hasOwn(b, type)) && Object.keys(b).some((type) => !Object.hasOwn(a, type));

const FORMAT = 1;

interface StoredDirectory extends Omit<Directory, 'shards'> {
  readonly format: number;
  /** The owner and the wanted owner are indexes into `members`, or -1. */
  readonly shards: readonly (readonly [owner: number, generation: number, wanted: number])[];
}

export function encodeDirectory({ secret, members, shards, types, isProvisional }: Directory): Uint8Array {
  const indexes = new Map<string | undefined, number>(members.map(({ id }, index) => [id, index]));
  const stored: StoredDirectory = {
    format: FORMAT,
    isProvisional,
    secret,
    members,
    types,
    shards: shards.map(({ owner, generation, wanted }) => [
      indexes.get(owner) ?? -1,
      generation,
      indexes.get(wanted) ?? -1,
    ]),
  };
  return new TextEncoder().encode(JSON.stringify(stored));
}

export function decodeDirectory(bytes: Uint8Array): Directory {
  const { format, secret, members, shards, types, isProvisional } = JSON.parse(
    new TextDecoder().decode(bytes),
  ) as StoredDirectory;
  if (format !== FORMAT)
    throw new EngineError('unsupported', `the directory of the actors has format ${format}: upgrade Quorate`);
  return {
    isProvisional,
    secret,
    members,
    types,
    shards: shards.map(([owner, generation, wanted]) => ({
      owner: members[owner]?.id,
      generation,
      wanted: members[wanted]?.id,
    })),
  };
}
