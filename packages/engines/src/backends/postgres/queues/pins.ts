/**
 * Pins claims. At `repeatable read` and above, a transaction cannot complete a job whose row has changed since its
 * snapshot. So the row of a pinned claim is not renewed. It gets its latest possible deadline once, and renewals update
 * a row in the table of hints instead. If that hint becomes due, the worker has stopped renewing, and `pinExpiry` makes
 * the claim expire.
 */
import type { Tables } from '../schema.ts';
import { heldJobs, keptRunning } from './batches.ts';
import { after, FENCED, GIVEN, IN_QUEUE, NOW } from './fragments.ts';

/**
 * The renewals of a pinned claim update a row in the table of hints. The `key` of that row is this prefix, followed by
 * the ids of the job and the claim.
 */
const PREFIX = '\u0001pin ';
const PIN_KEY = `'${PREFIX}' || id || last_claim`;

export const IS_PIN: string = `starts_with(key, '${PREFIX}')`;
export const IS_PINNED: string = `(${GIVEN} -> id -> 'isPinned' is not null)`;

const USES_SNAPSHOTS = `current_setting('default_transaction_isolation') not like 'read%'`;

/**
 * The statement that pins the claim in `$2`. `$3` is its TTL, and `$4` the longest time for which it can be extended.
 * `$5` forces the pin, even if the default isolation level does not need it.
 */
export const pinStatement = (tables: Tables): string => `with pinned as (
  update ${tables.queueJob} set due_at = ${after('$4')}, ${keptRunning(tables)}
  where ${heldJobs(tables)} and ($5::boolean or ${USES_SNAPSHOTS}) returning id, last_claim
), hints as (
  insert into ${tables.queueHint} (queue, key, due_at) select $1::text, ${PIN_KEY}, ${after('$3')} from pinned
) select exists (select from pinned) as pinned, ${USES_SNAPSHOTS} as needed`;

/** The CTE of `extend` that renews pinned claims, by moving the due time of their hints. */
export const pinRenewal = ({ queueJob, queueHint }: Tables): string => `pins as (
  update ${queueHint} set due_at = ${after('$3')}
  where queue = $1 and key = any (array(select ${PIN_KEY} from ${queueJob} where ${FENCED} and ${IS_PINNED}))
)`;

/**
 * The statement that expires the pinned claims whose hints are due, and deletes those hints. It skips a locked job, and
 * keeps its hint for a later call.
 */
export function pinExpiry({ queueJob, queueHint }: Tables): string {
  const held = `${queueJob} where id = any (array(select substr(key, ${PREFIX.length + 1}, 24) from due)) and ${IN_QUEUE}
    and state = 'running' and ${PIN_KEY} = any (array(select key from due))`;
  return `with due as materialized (
  select seq, key from ${queueHint} where queue = $1 and due_at <= ${NOW} and ${IS_PIN} for update skip locked
), expired as (
  update ${queueJob} set due_at = ${NOW} where id = any (array(select id from ${held} for update skip locked)) returning id
) delete from ${queueHint} where seq = any (array(select seq from due))
  and key <> all (array(select ${PIN_KEY} from ${held} and id not in (select id from expired)))`;
}
