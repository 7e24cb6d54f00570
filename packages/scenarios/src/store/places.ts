/** The stores of a run, each of one type, and how one value at a time is written there. */
import type { DataNode, StoreOptions, StoreTypes, WriteOptions } from '@quorate/cluster/store';

export const KEYS = ['ann', 'ben', 'cem'] as const;

/** Where one value takes the place of what its writer sees. */
export interface ValuePlace {
  readonly name: string;
  /** Values that were written at once are all read, and not only the latest. */
  readonly isAll: boolean;
  get(node: DataNode, options: StoreOptions): Promise<readonly string[]>;
  set(node: DataNode, options: StoreOptions, id: string, how: WriteOptions): Promise<void>;
}

const one = (found: string | undefined): string[] => (found === undefined ? [] : [found]);

const registers = KEYS.map((key): ValuePlace => {
  const names = (node: DataNode, options: StoreOptions) => node.store<'register', string>('names', options);
  return {
    name: `names/${key}`,
    isAll: true,
    get: (node, options) => names(node, options).getAll(key),
    set: (node, options, id, how) => names(node, options).set(key, id, how),
  };
});

const fields = ['light', 'heat'].map((field): ValuePlace => {
  const rooms = (node: DataNode, options: StoreOptions) =>
    node.store<'map', string>('rooms', { ...options, type: 'map' });
  return {
    name: `rooms/7/${field}`,
    isAll: false,
    get: async (node, options) => one((await rooms(node, options).get('7'))[field]),
    set: (node, options, id, how) => rooms(node, options).set('7', field, id, how),
  };
});

export function notes(node: DataNode, options: StoreOptions): StoreTypes<string>['expiring'] {
  return node.store<'expiring', string>('notes', { ...options, type: 'expiring' });
}

const expiring: ValuePlace = {
  name: 'notes/ann',
  isAll: false,
  get: async (node, options) => one(await notes(node, options).get('ann')),
  set: (node, options, id, how) => notes(node, options).set('ann', id, { ...how, ttlMs: 1e9 }),
};

export function valuePlaces({ replicas }: StoreOptions): readonly ValuePlace[] {
  return replicas === undefined ? [...registers, ...fields, expiring] : [...registers, ...fields];
}

export function counts(node: DataNode, options: StoreOptions): StoreTypes['counter'] {
  return node.store('counts', { ...options, type: 'counter' });
}

export function carts(node: DataNode, options: StoreOptions): StoreTypes['set'] {
  return node.store('carts', { ...options, type: 'set' });
}
