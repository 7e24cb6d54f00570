/**
 * SQL for the new `due_at` and `state` of a debounced job, in the `on conflict` clause of `add`. There, `twin` is the
 * existing job, `excluded` is the new job that replaces its payload, and `given` has all new jobs.
 */
import { NOW } from './fragments.ts';

interface Debounce {
  readonly dueAt: string;
  readonly state: string;
}

export const DEBOUNCE: Debounce = {
  dueAt: 'excluded.due_at',
  state: `case when twin.state = 'waiting-key' then twin.state when excluded.id in (select id from given where due_at > ${NOW}) then 'waiting-time' else 'waiting' end`,
};

const WAIT_MAX_MS = `((select jsonb_object_agg(id, wait_max) from given) ->> excluded.id)::float8`;
const LATEST = `coalesce(twin.added_at + ${WAIT_MAX_MS} * interval '1 millisecond', 'infinity')`;
/**
 * SQL for whether the existing job (`twin`) is due, and was added at least `waitMaxMs` ago. Such a job keeps its
 * `due_at`. Setting `due_at` to the earlier time `added_at + waitMaxMs` could hide the job from claims, whose index
 * scans start at a floor (see `floors.ts`).
 */
const IS_OVERDUE = `greatest(${LATEST}, twin.due_at) <= ${NOW}`;

export const LIMITED_DEBOUNCE: Debounce = {
  dueAt: `case when ${IS_OVERDUE} then twin.due_at else least(excluded.due_at, greatest(${LATEST}, ${NOW})) end`,
  state: `case when twin.state = 'waiting-key' or ${IS_OVERDUE} then twin.state when ${LATEST} <= ${NOW} then 'waiting' else ${DEBOUNCE.state} end`,
};
