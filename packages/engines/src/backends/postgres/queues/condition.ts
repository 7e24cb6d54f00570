/** Translates a `JobCondition` to SQL. */
import type { JobCondition } from '../../../ports/job-condition.ts';
import { epochMs, NOW } from './fragments.ts';

/** SQL for the public state of a job that is not in a batch. */
const STATE = `case when state < 'waiting' then state when due_at > ${NOW} then 'delayed' else 'waiting' end`;

/**
 * SQL for a job's public state, where a job in a batch is `running`. The statement must have the CTEs of `lockedJobs`.
 */
export const LOCKED_STATE: string = `case when id in (table batched) then 'running' else ${STATE} end`;

/**
 * SQL for whether the job in the current row meets a `JobCondition`.
 *
 * @param json A `jsonb` expression that holds the condition.
 */
export function meets(json: string, state: string = STATE): string {
  const until = (column: string, field: string): string =>
    `${epochMs(column)} <= coalesce((${json} ->> '${field}')::float8, 'infinity')`;
  return `((${json} -> 'states') @> to_jsonb((${state})::text) and ${until('added_at', 'addedUntilMs')}
    and (state >= 'running' or ${until('due_at', 'finishedUntilMs')}))`;
}

/** If `hasCondition`, extends a `where` clause with a test of the `JobCondition` in the parameter number `at`. */
export const andMeets = (hasCondition: boolean, at: number, state?: string): string =>
  hasCondition ? ` and ${meets(`(select $${at}::text::jsonb)`, state)}` : '';

/**
 * Returns the parameter that `andMeets` reads, to append to a statement's others. It is empty without a `condition`.
 */
export const parameterOf = (condition: JobCondition | undefined): string[] =>
  condition === undefined ? [] : [JSON.stringify(condition)];
