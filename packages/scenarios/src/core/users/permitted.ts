/**
 * A minimal model of etcd's permissions, without merging or caching. A range is permitted if every key in it is covered
 * by some rule.
 */
import { isWithin } from '../oracle/key-history.ts';

export interface Rule {
  readonly access: 'read' | 'write' | 'read-write';
  readonly from: string;
  /** The range end, as in `isWithin`: undefined for a single key, `\0` for no upper bound. */
  readonly to: string | undefined;
}

/** Checks whether the rules permit `access` to the key `from`, or to every key in [`from`, `to`). */
export function isPermitted(
  rules: readonly Rule[],
  access: 'read' | 'write',
  from: string,
  to: string | undefined,
): boolean {
  const fitting = rules.filter((rule) => rule.access === access || rule.access === 'read-write');
  const isOpen = (key: string): boolean => fitting.some((rule) => isWithin(key, rule.from, rule.to));
  // The first forbidden key is either `from` or the end of a rule, so only those keys need checking.
  const ends = fitting.flatMap((rule) => (rule.to === '\0' ? [] : [rule.to ?? `${rule.from}\0`]));
  return isOpen(from) && ends.every((end) => to === undefined || !isWithin(end, from, to) || isOpen(end));
}
