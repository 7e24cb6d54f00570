import { Operation } from '../../protocol/operations.ts';
import type { RangeRequest } from '../../protocol/requests.ts';

/**
 * Operations that anonymous clients may send. Status, health and the member list reveal no stored data. Range reads
 * check permissions themselves, so that anyone can ask for the current revision.
 */
const OPEN: readonly number[] = [
  Operation.authenticate,
  Operation.status,
  Operation.members,
  Operation.health,
  Operation.stopAdvice,
  Operation.range,
  Operation.serializableRange,
];

/** Whether the operation needs no authentication, or checks permissions itself. */
export function allowsAnonymous(operation: number): boolean {
  return OPEN.includes(operation);
}

/** Whether the range is the probe that clients and nodes send to learn the current revision. Anyone may send it. */
export function isRevisionProbe({ key, rangeEnd, countOnly }: RangeRequest): boolean {
  return countOnly === true && key.length === 1 && key[0] === 0 && (rangeEnd === undefined || rangeEnd.length === 0);
}
