/** The signatures of the public methods of caches. */
import { ANY, rejects } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { Cache } from './cache.ts';

export const CACHE: ExposedClass = exposedClass<Cache<unknown>>(Cache, 'cache', {
  get: rejects(ANY, { load: true, signal: true }),
  invalidate: rejects(ANY),
});
