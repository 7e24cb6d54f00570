/** The signatures of the public methods of id generators. */
import { rejects, throws } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { Ids } from './ids.ts';

export const IDS: ExposedClass = exposedClass<Ids>(Ids, 'ids', {
  next: throws(),
  ready: rejects({ signal: true }),
  close: rejects(),
});
