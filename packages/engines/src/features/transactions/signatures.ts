/** The signatures of the public methods of `shared.within()`. */
import { ANY, Defined, REST, throws } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { JOB_OPTIONS } from '../queue-jobs/job-options.ts';
import { Within } from './within.ts';

export const WITHIN: ExposedClass = exposedClass<Within<unknown>>(Within, 'within()', {
  add: throws(ANY, ANY, JOB_OPTIONS.add),
  addMany: throws(ANY, ANY),
  append: throws(ANY, ANY, { expectedVersion: true, whenUsed: true }),
  send: throws(ANY, REST),
  start: throws(ANY, ANY, ANY, { ...JOB_OPTIONS.start, deadlineMs: true, tags: true }),
  signal: throws(ANY, ANY, ANY, new Defined('the value of the signal'), {
    dedupeKey: true,
    whenUsed: true,
    ifRunning: true,
    startWith: true,
    tags: true,
  }),
  schedules: throws(ANY),
  once: throws(ANY, ANY, { body: true, keepMs: true }),
  complete: throws(ANY, ANY),
  guard: throws(ANY),
});
