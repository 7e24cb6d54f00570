import type { Json } from '@quorate/patterns/crdt';

/** The part of an expiring store, `store(name, { type: 'expiring' })`, that the adapters use. */
export interface ExpiringValues {
  get(key: string): Promise<unknown>;
  set(key: string, value: Json, options: { readonly ttlMs?: number | undefined }): Promise<void>;
  touch(key: string, options: { readonly ttlMs?: number | undefined }): Promise<boolean>;
  delete(key: string): Promise<boolean>;
  keys(prefix?: string): Promise<string[]>;
}
