/** The keys of a group's records: its directory, one lease for each process, and the commands of operators. */

export const ALL_GROUPS = 'actors/';

export const groupPrefix = (group: string): string => `${ALL_GROUPS}${group}/`;

export const directoryKey = (group: string): string => `${groupPrefix(group)}directory`;

export const leaseKey = (group: string, member: string): string => `${groupPrefix(group)}process/${member}`;

/** Returns the group if `key` is that of a directory. */
export const groupOfDirectory = (key: string): string | undefined => /^actors\/([\w-]+)\/directory$/.exec(key)?.[1];

export const commandKey = (group: string, shard: number, id: string): string =>
  `${groupPrefix(group)}command/${shard}/${id}`;

/** Returns the parts of `key` if it is that of a command. */
export function commandIn(key: string): { readonly shard: number; readonly id: string } | undefined {
  const match = /^actors\/[\w-]+\/command\/(\d+)\/(\w+)$/.exec(key);
  return match === null ? undefined : { shard: Number(match[1]), id: match[2]! };
}
