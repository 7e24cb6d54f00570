/** The signatures of the public methods of registrations and settings. */
import { ANY, rejects, throws } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { Instances } from './instances.ts';
import { Registration } from './registration.ts';
import { Settings } from './settings.ts';

export const INSTANCES: ExposedClass = exposedClass<Instances<unknown>>(Instances, 'instances', { close: throws() });

export const REGISTRATION: ExposedClass = exposedClass<Registration<unknown>>(Registration, 'registration', {
  update: throws(ANY),
  deregister: rejects(),
});

export const SETTINGS: ExposedClass = exposedClass<Settings<object>>(Settings, 'settings', {
  set: rejects(ANY),
  close: throws(),
});
