/**
 * An owner that has dropped a deleted key knows its writes only by the names of their writers (`../gone.ts`), and says nothing of them unless it is asked by name. So where
 * one answer names a writer that another lacks, the read begins again, and asks all about that one.
 */

import { isCausal, type KindName, type States } from '../../records/kinds.ts';
import { isNumbered } from '../../tombstones/tombstones.ts';
import type { Target } from '../replicas/holdings.ts';

/** `answers`: undefined for one that had nothing. */
export function missingTombstones<K extends KindName>(
  { kind, besides = [] }: Target<K>,
  answers: readonly (States[K] | undefined)[],
): string[] {
  if (answers.length < 2 || !isCausal(kind)) return [];
  const named = answers.map((state) => (state as States['set'] | undefined)?.context.actors ?? []);
  const isLacked = (writer: string): boolean => named.some((writers) => !writers.includes(writer));
  return [...new Set(named.flat())].filter(
    (writer) => isLacked(writer) && isNumbered(writer) && !besides.includes(writer),
  );
}
