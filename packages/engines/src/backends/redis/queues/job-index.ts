/** The scripts that search, count and fill the search index of a queue's jobs. That index is the sorted set `terms`. */

import { readFileSync } from 'node:fs';
import type { Script } from '../script.ts';
import { queueScript } from './library.ts';

export const SEARCH: Script = queueScript(readFileSync(new URL('./lua/job-index/search.lua', import.meta.url), 'utf8'));

export const COUNT: Script = queueScript(readFileSync(new URL('./lua/job-index/count.lua', import.meta.url), 'utf8'));

export const ADD_TO_INDEX: Script = queueScript(
  readFileSync(new URL('./lua/job-index/add.lua', import.meta.url), 'utf8'),
);
