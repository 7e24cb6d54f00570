/** Keeps an `add` from overtaking the jobs that the SQL functions have put into an intake. */
import type { OrderedQueueJob } from '../../../ports/queue-intake.ts';
import type { Tables } from '../schema.ts';
import { lacksKeyJobs } from './fragments.ts';
import { QUEUE_NAME } from './tables.ts';

export const isBehindIntake = ({ behind }: OrderedQueueJob): boolean => behind !== undefined;

/** Returns the fields that {@link overtaking} needs for a new job. They go into the statement's JSON parameter `$2`. */
export const intakeFieldsOf = ({ behind }: OrderedQueueJob): object | undefined =>
  behind && { intake: behind.queue, intake_key: behind.key, intake_id: behind.idPrefix };

/**
 * Defines the CTE `overtaking`: the new jobs in `$2` that would overtake work in an intake queue. A new job's field
 * `intake` names that queue. The job is selected if that queue has an unfinished job whose key is `intake_key`, or
 * whose id starts with `intake_id`. Ids are hexadecimal, so appending "g" gives the upper bound of a prefix.
 */
export const overtaking = (tables: Tables): string => `overtaking as materialized (
  select id from json_to_recordset($2::text::json) as jobs (id text, intake text, intake_key text, intake_id text)
  where intake_key is not null and not ${lacksKeyJobs(tables, 'intake_key', 'intake')}
    or intake_id is not null and (select true from ${tables.queueJob} where id >= intake_id and id < intake_id || 'g'
      and ${QUEUE_NAME} = intake and state || '' >= 'running' limit 1)
)`;
