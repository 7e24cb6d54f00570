/** A store that is used with two types, as by two releases of an application. Those who keep it refuse the other one in these words, and the caller is told so by a `TypeError`. */
import type { KindName } from './kinds.ts';

/** As an application says it. */
const typeOf = (kind: KindName): string => (kind === 'cells' ? 'expiring' : kind);

export function otherType(store: string, held: KindName, asked: KindName): string {
  return `store "${store}" holds values of type ${typeOf(held)}, not ${typeOf(asked)}: give the new one another name`;
}

/** Throws when that is why somebody has refused. */
export function expectSameType(why: string): void {
  if (/^store ".*" holds values of type \w+, not /s.test(why)) throw new TypeError(why);
}
