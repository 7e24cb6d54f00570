/** The keys of a group's records: its directory, and one lease for each process. */

export const ALL_GROUPS = 'actors/';

export const groupPrefix = (group: string): string => `${ALL_GROUPS}${group}/`;

export const directoryKey = (group: string): string => `${groupPrefix(group)}directory`;

export const leaseKey = (group: string, member: string): string => `${groupPrefix(group)}process/${member}`;

/** Returns the group if `key` is that of a directory. */
export const groupOfDirectory = (key: string): string | undefined => /^actors\/([\w-]+)\/directory$/.exec(key)?.[1];
