/**
 * The refusal for a store that is used with two types, for example by two releases of an application.
 *
 * The start of this text is part of the wire format: replicas of all releases send it, and `expectSameType` recognises
 * it. Do not reword it.
 */
import type { KindName } from './kinds.ts';

/** The type's name in the public API. */
const typeOf = (kind: KindName): string => (kind === 'cells' ? 'expiring' : kind);

export function otherType(store: string, held: KindName, asked: KindName): string {
  return `store "${store}" holds values of type ${typeOf(held)}, not ${typeOf(asked)}: give the new one another name`;
}

/** Throws a `TypeError` if a replica refused a request because of the store's type. */
export function expectSameType(why: string): void {
  if (/^store ".*" holds values of type \w+, not /s.test(why)) throw new TypeError(why);
}
