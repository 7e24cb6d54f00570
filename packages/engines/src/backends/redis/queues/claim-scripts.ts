/** The scripts that make, extend and end claims. */

import { readFileSync } from 'node:fs';
import { LAST_MAX_BYTES } from '../../support/queues/claimed-lists.ts';
import { CLAIM_MAX_BYTES } from '../../support/queues/queue-limits.ts';
import type { Script } from '../script.ts';
import { ID_DIGITS } from './layout.ts';
import { queueScript } from './library.ts';

const FENCE = readFileSync(new URL('./lua/claims/fence.lua', import.meta.url), 'utf8');

export const EXCHANGE: Script = queueScript(
  FENCE,
  { CLAIM_MAX_BYTES, ID_DIGITS, LAST_MAX_BYTES },
  readFileSync(new URL('./lua/claims/exchange.lua', import.meta.url), 'utf8'),
);

export const EXTEND: Script = queueScript(
  FENCE,
  readFileSync(new URL('./lua/claims/extend.lua', import.meta.url), 'utf8'),
);
