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
 * The statement that pins the claim in `$2`, so that renewals no longer update the job's row. `$3` is the claim's TTL,
 * and `$4` the longest time for which the claim can be extended. If `$5` is false, the claim is pinned only if the
 * default isolation level is `repeatable read` or `serializable`.
 */
export const pinStatement = (tables: Tables): string => `with pinned as (
  update ${tables.queueJob} set due_at = ${after('$4')}, ${keptRunning(tables)}
  where ${heldJobs(tables)} and ($5::boolean or ${USES_SNAPSHOTS}) returning id, last_claim
), hints as (
  insert into ${tables.queueHint} (queue, key, due_at) select $1::text, ${PIN_KEY}, ${after('$3')} from pinned
) select exists (select from pinned) as pinned, ${USES_SNAPSHOTS} as needed`;

/** The CTE of `extend` that renews pinned claims. It moves the due time of each claim's row in `queueHint`. */
export const pinRenewal = ({ queueJob, queueHint }: Tables): string => `pins as (
  update ${queueHint} set due_at = ${after('$3')}
  where queue = $1 and key = any (array(select ${PIN_KEY} from ${queueJob} where ${FENCED} and ${IS_PINNED}))
)`;

/**
 * The statement that expires each pinned claim whose row in `queueHint` is due, and deletes that row. If a job is
 * locked, the statement skips it, and keeps its row in `queueHint` for a later call.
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
