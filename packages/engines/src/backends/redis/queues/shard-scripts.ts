/** The scripts that only queues with shards need. `ShardStore` describes what they do. */

import { readFileSync } from 'node:fs';
import { MAINTAIN_MAX } from '../../support/queues/queue-limits.ts';
import { type Script, scriptOf } from '../script.ts';
import { SHARDED_FORMAT } from './layout.ts';
import { queueScript } from './library.ts';

export const FIX_COUNT: Script = scriptOf(
  { SHARDED_FORMAT },
  readFileSync(new URL('./lua/shards/fix-count.lua', import.meta.url), 'utf8'),
);

const FORWARDS = readFileSync(new URL('./lua/shards/forwards.lua', import.meta.url), 'utf8');

export const RESERVE: Script = queueScript(
  FORWARDS,
  readFileSync(new URL('./lua/shards/reserve.lua', import.meta.url), 'utf8'),
);

export const CONFIRM: Script = queueScript(
  FORWARDS,
  readFileSync(new URL('./lua/shards/confirm.lua', import.meta.url), 'utf8'),
);

export const LOCATE: Script = queueScript(
  FORWARDS,
  readFileSync(new URL('./lua/shards/locate.lua', import.meta.url), 'utf8'),
);

export const FORWARDS_TO_CHECK: Script = queueScript(
  FORWARDS,
  { MAINTAIN_MAX },
  readFileSync(new URL('./lua/shards/forwards-to-check.lua', import.meta.url), 'utf8'),
);
