/** The runtime of a coordinator, for the workspace packages that build on it. Not a subpath of `quorate`. */
export { timeOfList } from './features/inspection/options.ts';
export { listRegistered, pingRegistry, type RegistryEntry } from './features/registry/listing.ts';
export { sleep, sleepUnlessAborted, withTimeout } from './runtime/async/time.ts';
export type { Context } from './runtime/context.ts';
export { invalid, messageOf, shown } from './runtime/errors/engine-error.ts';
export { withTimeouts } from './runtime/intercept.ts';
export { processEnv } from './runtime/process/process-env.ts';
export { randomId } from './runtime/random-id.ts';
export {
  checkAbove,
  checkFrom,
  checkFunction,
  checkKnown,
  checkName,
  type Names,
} from './runtime/validation/arguments.ts';
export { Warnings } from './runtime/warnings.ts';
