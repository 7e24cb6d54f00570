import { types } from 'node:util';

/**
 * Converts a thrown value to an `Error`. `instanceof` alone is not enough: under Jest, errors from Node.js come from
 * another realm.
 */
export const errorOf = (thrown: unknown): Error =>
  thrown instanceof Error || types.isNativeError(thrown) ? thrown : new Error(String(thrown));
