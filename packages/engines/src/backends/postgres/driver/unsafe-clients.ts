/** Refuses clients that would run statements in the wrong transaction or garble results. */
import { invalid } from '../../../runtime/errors/engine-error.ts';
import { tooOld } from '../../support/drivers/driver-versions.ts';

/** `pg` decodes binary results as UTF-8, which garbles numbers. */
export function refuseBinary(client: object): void {
  const { options, binary = options?.binary } = client as { options?: { binary?: unknown }; binary?: unknown };
  if (binary === true)
    throw invalid('the binary option of pg corrupts timestamps and values: pass postgres() a client without it');
}

/**
 * Throws for a client, transaction or reserved connection of postgres.js 3. After a lost connection, that version runs
 * the statements of a transaction outside it.
 */
export function refuseVersion3(client: object): void {
  const { options } = client as { readonly options?: object };
  const isOldPool = options !== undefined && 'max_pipeline' in options && !('scheduler' in options);
  const isOldTransaction = ('prepare' in client || 'release' in client) && !('batch' in client || 'begin' in client);
  if ('unsafe' in client && (isOldPool || isOldTransaction)) throw tooOld('postgres.js');
}
