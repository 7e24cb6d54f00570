/** The signatures of the public methods of `shared.admin`. */

import { ANY, FILTER, INTERNAL, rejects, throws } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { QUEUE } from '../queue/signatures.ts';
import { STATS_OPTIONS } from '../stats/stats.ts';
import { STREAM } from '../stream/signatures.ts';
import { ADMIN_WORKFLOW } from '../workflow/api/signatures.ts';
import { Admin } from './admin.ts';

const OPTIONS = { timeoutMs: true } as const;

export const ADMIN: ExposedClass = exposedClass<Admin>(
  Admin,
  'admin',
  {
    problems: rejects(OPTIONS),
    stats: rejects({ ...OPTIONS, ...STATS_OPTIONS, kind: FILTER }),
    queue: throws(ANY, OPTIONS),
    workflow: throws(ANY, OPTIONS),
    stream: throws(ANY, OPTIONS),
    streamNames: rejects(OPTIONS),
    streamStatuses: INTERNAL,
    runJob: rejects(ANY, OPTIONS),
    pauseJob: rejects(ANY, OPTIONS),
    resumeJob: rejects(ANY, OPTIONS),
    removeJob: rejects(ANY, OPTIONS),
    redriveDeadLetters: rejects(ANY, ANY, OPTIONS),
    dropDeadLetters: rejects(ANY, ANY, OPTIONS),
    retrySaga: rejects(ANY, ANY, OPTIONS),
    forgetCodec: rejects(OPTIONS),
    inspectSaga: rejects(ANY, ANY, OPTIONS),
  },
  QUEUE,
  STREAM,
  ADMIN_WORKFLOW,
);
