/** The signatures of the public methods of sagas. */
import { ANY, rejects } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { Sagas } from './sagas.ts';

export const SAGAS: ExposedClass = exposedClass<Sagas>(Sagas, 'sagas', {
  run: rejects(ANY, ANY, { signal: true, whenUsed: true }),
  recover: rejects({ signal: true, pollMs: true }),
  stuck: rejects(),
  retry: rejects(ANY, ANY),
});
