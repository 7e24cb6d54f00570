import type { Json } from '@quorate/patterns/crdt';

/** What `store(name, { type: 'expiring' })` gives, as far as it is needed here. */
export interface ExpiringValues {
  get(key: string): Promise<unknown>;
  set(key: string, value: Json, options: { readonly ttlMs?: number | undefined }): Promise<void>;
  touch(key: string, options: { readonly ttlMs?: number | undefined }): Promise<boolean>;
  delete(key: string): Promise<boolean>;
  keys(prefix?: string): Promise<string[]>;
}

/** No refusal: some programs get along with a register. */
export function warnUnlessExpiring(values: ExpiringValues): void {
  if (typeof values?.touch === 'function') return;
  process.emitWarning("nothing in this store ends: open it with { type: 'expiring' }", { code: 'QUORATE_STORE_TYPE' });
}
