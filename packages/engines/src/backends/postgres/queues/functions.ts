/**
 * The SQL functions that add a job, start a run and send a signal. Each only inserts a job into an intake queue. A
 * worker then makes the ordinary call for that job, so the worker's schema, codec and version apply.
 */
import { INTAKE_ID_PREFIX_LENGTH, INTAKE_PREFIX } from '../../../ports/queue-intake.ts';
import { DEBOUNCE_KEY_PREFIX } from '../../../ports/queue-store.ts';
import { NAME_MAX_BYTES } from '../../../runtime/validation/arguments.ts';
import type { MigrationStep } from '../../sql/migrations.ts';
import {
  check,
  checkJson,
  checkNotReserved,
  checkText,
  checkWhenUsed,
  notify,
  RANDOM_ID,
  ROUTINE_TABLES,
  type Routine,
  routine,
  utf8,
  WHEN_USED,
} from '../migrations/routines.ts';
import type { Tables } from '../schema.ts';
import { epochMs, NOW } from './fragments.ts';

const PAYLOAD_MAX_BYTES = 2 ** 20;
const RUN_VALUE_MAX_BYTES = 2 ** 19;

const VARIABLES = `job_id text := ${RANDOM_ID}; intake text; line text; message json;`;

/**
 * PL/pgSQL that adds a job to the queue in the variable `intake`, and notifies its workers. The payload is the variable
 * `message`. The variable `line` is the job's ordered key, or null.
 */
const ENQUEUE = `insert into ${ROUTINE_TABLES.queueJob} (id, queue, state, due_at, priority, key, key_slots, size, data)
values (job_id, intake, case when line is null then 'waiting' else 'waiting-key' end, ${NOW}, 0, line, 1, octet_length(message::text), message);
if line is not null then insert into ${ROUTINE_TABLES.queueHint} (queue, key, due_at) values (intake, line, ${NOW}); end if;
${notify('intake')}`;

const optional = (parameter: string, statement: string): string =>
  `if ${parameter} is not null then ${statement} end if;`;

const digest = (text: string): string => `encode(sha256(${utf8(text)}), 'hex')`;
/**
 * SQL for the digest of `queue` and the SQL function's parameter `id`. The job with that chosen id is stored under a
 * prefix of this digest, as in `storedIdOf`.
 */
const storedId = (queue: string): string => digest(`${digest(queue)} || ',' || ${digest('id')}`);

/**
 * PL/pgSQL that validates a request to start or signal a workflow run, and sets the variables `intake` (its queue) and
 * `line` (its ordered key). The key is the id of the run's job. Signals that an application sends in a transaction use
 * the same key, so all requests for one run keep their order.
 */
const OF_RUN = `${check(`char_length(workflow) between 1 and 100 and strpos(workflow, '/') = 0`, 'workflow must have 1 to 100 characters and no "/"')}
${checkWhenUsed}
intake := 'workflow-signals/' || workflow;
line := left(${storedId(`'workflow/' || workflow`)}, 24);`;

const ROUTINES: readonly Routine[] = [
  {
    name: 'quorate_add_job',
    parameters: [
      'queue text',
      'payload jsonb',
      'id text default null',
      'key text default null',
      'run_at timestamptz default null',
      WHEN_USED,
    ],
    returns: 'text',
    variables: VARIABLES,
    body: `${checkText('queue', NAME_MAX_BYTES - INTAKE_PREFIX.length)}
${checkNotReserved('queue', 'use quorate_start_run() for a workflow, or choose another name')}
${checkJson('payload', PAYLOAD_MAX_BYTES)}
${optional('id', checkText('id', NAME_MAX_BYTES))}
${optional('key', checkText('key', NAME_MAX_BYTES))}
${optional('key', check(`not starts_with(key, '${DEBOUNCE_KEY_PREFIX}')`, `key must not start with ${DEBOUNCE_KEY_PREFIX}, which is reserved`))}
${optional('run_at', check(`run_at >= 'epoch' and run_at < '9999-12-31'`, 'run_at must be between the years 1970 and 9999'))}
${checkWhenUsed}
intake := '${INTAKE_PREFIX}' || queue;
line := key;
${optional('id', `job_id := left(${storedId('queue')}, ${INTAKE_ID_PREFIX_LENGTH}) || substr(job_id, ${INTAKE_ID_PREFIX_LENGTH + 1});`)}
message := json_build_object('id', coalesce(id, job_id), 'payload', payload, 'runAtMs', ${epochMs('run_at')}, 'whenUsed', when_used);
${ENQUEUE}
return coalesce(id, job_id);`,
  },
  {
    name: 'quorate_start_run',
    parameters: ['workflow text', 'id text', 'input jsonb default null', WHEN_USED],
    returns: 'void',
    variables: VARIABLES,
    body: `${checkText('id', NAME_MAX_BYTES)}
${optional('input', checkJson('input', RUN_VALUE_MAX_BYTES))}
${OF_RUN}
message := json_build_object('id', id, 'whenUsed', when_used, 'start', case when input is null then json_build_object() else json_build_object('input', input) end);
${ENQUEUE}`,
  },
  {
    name: 'quorate_signal',
    parameters: [
      'workflow text',
      'id text',
      'name text',
      "value jsonb default 'true'",
      'dedupe_key text default null',
      WHEN_USED,
    ],
    returns: 'void',
    variables: VARIABLES,
    body: `${checkText('id', 65_536)}
${checkText('name', NAME_MAX_BYTES)}
${checkJson('value', RUN_VALUE_MAX_BYTES)}
${optional('dedupe_key', checkText('dedupe_key', NAME_MAX_BYTES))}
${OF_RUN}
message := json_build_object('id', id, 'whenUsed', when_used, 'message', json_build_object(
  'kind', 'signal', 'id', coalesce('key ' || dedupe_key, job_id), 'name', name, 'value', value, 'atMs', ${epochMs(NOW)}));
${ENQUEUE}`,
  },
];

export const intakeFunctions = (tables: Tables): MigrationStep[] => ROUTINES.map((each) => routine(tables, each));
