/**
 * Stores need ids of 24 hexadecimal digits that are unique across queues. An id that the application chooses is hashed
 * into one, and is kept in the job's options.
 */
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { checkName } from '../../runtime/validation/arguments.ts';

const STORED_ID = /^[\da-f]{24}$/;

export const storedIdOf = (queue: string, chosenId: string): string => fingerprintOf([queue, chosenId]).slice(0, 24);

/** The ids under which a job may be stored. A chosen id can look like a generated one, as those of MongoDB do. */
export function storedIdsOf(queue: string, id: string): string[] {
  const derived = storedIdOf(queue, checkName(id, 'id'));
  return STORED_ID.test(id) ? [id, derived] : [derived];
}
