import { types } from 'node:util';

/** Test runners such as Jest give a program an `Error` of its own, of which those of Node.js are no instances. */
export const errorOf = (thrown: unknown): Error =>
  thrown instanceof Error || types.isNativeError(thrown) ? thrown : new Error(String(thrown));
