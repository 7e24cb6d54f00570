/** The signatures of the public methods of semaphores. */

import { ANY, INTERNAL, rejects } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { HANDLE, TRY_OPTIONS, WAIT_OPTIONS } from '../lock/signatures.ts';
import { Semaphore } from './semaphore.ts';

export const SEMAPHORE: ExposedClass = exposedClass<Semaphore>(
  Semaphore,
  'semaphore',
  {
    tryAcquire: rejects(TRY_OPTIONS),
    acquire: rejects(WAIT_OPTIONS),
    run: rejects(ANY, WAIT_OPTIONS),
    declare: INTERNAL,
    untilFree: INTERNAL,
  },
  HANDLE,
);
