/** The signatures of the public methods of stored schedules. */
import { ANY, FILTER, INTERNAL, rejects } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { DEFINITION, Schedules } from './schedules.ts';

const TX = { tx: true } as const;

export const SCHEDULES: ExposedClass = exposedClass<Schedules>(Schedules, 'schedules', {
  put: rejects(ANY, DEFINITION, TX),
  get: rejects(ANY, TX),
  list: rejects({ prefix: FILTER, limit: true, cursor: true }),
  pause: rejects(ANY, TX),
  resume: rejects(ANY, TX),
  delete: rejects(ANY, TX),
  runNow: rejects(ANY),
  deleteAll: INTERNAL,
  within: INTERNAL,
});
