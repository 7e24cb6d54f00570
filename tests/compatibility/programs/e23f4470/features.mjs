import { queues } from '../07bd7404/queues.mjs';
import { cron, others, outbox, sagas } from '../07bd7404/records.mjs';
import { stream } from '../07bd7404/stream.mjs';
import { bulk, fromSql, rememberedIds, schedules, shards } from './queues.mjs';
import { versioned } from './stream.mjs';
import { encrypted, typed } from './values.mjs';
import { workflows } from './workflows.mjs';

const EARLIER = [stream, queues, cron, sagas, outbox, others];
const ADDED = [typed, encrypted, workflows, rememberedIds, schedules, versioned, shards, bulk, fromSql];

/** The checks of this release's samples. Later samples have the same features. */
export const FEATURES = [...EARLIER, ...ADDED];
