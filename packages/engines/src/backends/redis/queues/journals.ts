/**
 * The scripts for a job's three lists: its journal, inbox and output. The hash `lists` stores the records of these
 * lists. The length of each list is stored with the job.
 */

import { readFileSync } from 'node:fs';
import { PAGE_MAX_BYTES, PAGE_RECORDS_MAX } from '../../support/queues/journal-pages.ts';
import type { Script } from '../script.ts';
import { MEETS, OUTPUTS, queueScript } from './library.ts';

const INPUT_JOBS = readFileSync(new URL('./lua/journals/input-jobs.lua', import.meta.url), 'utf8');

export const APPEND: Script = queueScript(
  INPUT_JOBS,
  readFileSync(new URL('./lua/journals/append.lua', import.meta.url), 'utf8'),
);

export const APPEND_OUTPUT: Script = queueScript(
  INPUT_JOBS,
  { OUTPUTS },
  readFileSync(new URL('./lua/journals/append-output.lua', import.meta.url), 'utf8'),
);

export const REOPEN: Script = queueScript(
  INPUT_JOBS,
  MEETS,
  readFileSync(new URL('./lua/journals/reopen.lua', import.meta.url), 'utf8'),
);

export const POST: Script = queueScript(
  INPUT_JOBS,
  MEETS,
  readFileSync(new URL('./lua/journals/post.lua', import.meta.url), 'utf8'),
);

export const LOAD: Script = queueScript(
  INPUT_JOBS,
  { PAGE_MAX_BYTES, PAGE_RECORDS_MAX },
  readFileSync(new URL('./lua/journals/load.lua', import.meta.url), 'utf8'),
);
