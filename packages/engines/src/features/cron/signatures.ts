/** The signatures of the public methods of cron jobs. */

import { rejects } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { HANDLE } from '../lock/signatures.ts';
import { Job } from './job.ts';

export const CRON_JOB: ExposedClass = exposedClass<Job>(
  Job,
  'job',
  {
    history: rejects(),
    runNow: rejects(),
    pause: rejects(),
    resume: rejects(),
    stop: rejects(),
  },
  HANDLE,
);
