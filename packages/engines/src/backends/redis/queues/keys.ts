/** The script that lists the unfinished jobs or the dead letters of a key. */

import { readFileSync } from 'node:fs';
import type { Script } from '../script.ts';
import { queueScript } from './library.ts';

export const LIST_KEY: Script = queueScript(
  readFileSync(new URL('./lua/reading/list-key.lua', import.meta.url), 'utf8'),
);
