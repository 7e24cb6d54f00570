/** The stores and keys that a run uses, with a uniform way to read and write single values. */
import type { DataNode, StoreOptions, StoreTypes, WriteOptions } from '@quorate/cluster/store';

export const KEYS = ['ann', 'ben', 'cem'] as const;

/** A location where a write replaces the values that its writer has seen. */
export interface ValueSlot {
  readonly name: string;
  /** True if a read returns all concurrent values, not only the latest. */
  readonly returnsConcurrent: boolean;
  get(node: DataNode, options: StoreOptions): Promise<readonly string[]>;
  set(node: DataNode, options: StoreOptions, id: string, how: WriteOptions): Promise<void>;
}

const one = (found: string | undefined): string[] => (found === undefined ? [] : [found]);

const registers = KEYS.map((key): ValueSlot => {
  const names = (node: DataNode, options: StoreOptions) => node.store<'register', string>('names', options);
  return {
    name: `names/${key}`,
    returnsConcurrent: true,
    get: (node, options) => names(node, options).getAll(key),
    set: (node, options, id, how) => names(node, options).set(key, id, how),
  };
});

const fields = ['light', 'heat'].map((field): ValueSlot => {
  const rooms = (node: DataNode, options: StoreOptions) =>
    node.store<'map', string>('rooms', { ...options, type: 'map' });
  return {
    name: `rooms/7/${field}`,
    returnsConcurrent: false,
    get: async (node, options) => one((await rooms(node, options).get('7'))[field]),
    set: (node, options, id, how) => rooms(node, options).set('7', field, id, how),
  };
});

export function notes(node: DataNode, options: StoreOptions): StoreTypes<string>['expiring'] {
  return node.store<'expiring', string>('notes', { ...options, type: 'expiring' });
}

const expiring: ValueSlot = {
  name: 'notes/ann',
  returnsConcurrent: false,
  get: async (node, options) => one(await notes(node, options).get('ann')),
  set: (node, options, id, how) => notes(node, options).set('ann', id, { ...how, ttlMs: 1e9 }),
};

export function valueSlots({ replicas }: StoreOptions): readonly ValueSlot[] {
  return replicas === undefined ? [...registers, ...fields, expiring] : [...registers, ...fields];
}

export function counts(node: DataNode, options: StoreOptions): StoreTypes['counter'] {
  return node.store('counts', { ...options, type: 'counter' });
}

export function carts(node: DataNode, options: StoreOptions): StoreTypes['set'] {
  return node.store('carts', { ...options, type: 'set' });
}
