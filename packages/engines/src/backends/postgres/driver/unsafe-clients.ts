/** Refuses clients that would run statements in the wrong transaction or garble results. */
import { EngineError, invalid } from '../../../runtime/errors/engine-error.ts';

/** `pg` decodes binary results as UTF-8, which garbles numbers. */
export function refuseBinary(client: object): void {
  const { options, binary = options?.binary } = client as { options?: { binary?: unknown }; binary?: unknown };
  if (binary === true)
    throw invalid('the binary option of pg corrupts timestamps and values: pass postgres() a client without it');
}

/** Marks a postgres.js transaction that Quorate has begun and wrapped, so that it sends nothing after its end. */
export const IS_SCOPED: unique symbol = Symbol('scoped transaction');

export function refuseVersion3(tx: object): void {
  const isVersion3 = 'unsafe' in tx && ('prepare' in tx || 'release' in tx) && !('batch' in tx || 'begin' in tx);
  if (!isVersion3 || Reflect.get(tx, IS_SCOPED) === true) return;
  throw new EngineError(
    'unsupported',
    'after a lost connection, postgres.js 3 runs the queries of sql.begin() and sql.reserve() outside their transaction: begin it with shared.transaction(), or use postgres.js 4 or pg',
  );
}
