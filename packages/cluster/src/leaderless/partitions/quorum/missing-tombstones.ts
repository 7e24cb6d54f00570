/**
 * A replica that has dropped a deleted key keeps its tombstones only by actor ID (see `tombstones/tombstones.ts`), and
 * returns them only if it is asked for that actor. If one response names an actor that another lacks, the read is
 * therefore repeated with that actor in the request.
 */

import { isCausal, type KindName, type States } from '../../records/kinds.ts';
import { isNumbered } from '../../tombstones/tombstones.ts';
import type { Target } from '../replicas/holdings.ts';

/** Returns the actors to ask for. An entry of `answers` is undefined if that replica had nothing. */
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
