/** Former names, kept so that existing programs continue to work. */
import { ResponseError } from './response-error.ts';
import type { Runtime, RuntimeOptions } from './runtime.ts';

/** @deprecated Use {@link ResponseError}. */
export const AnswerError: typeof ResponseError = ResponseError;
/** @deprecated Use {@link ResponseError}. */
export type AnswerError = ResponseError;

/** @deprecated Use {@link Runtime}. */
export type Surroundings = Runtime;

/** @deprecated Use {@link RuntimeOptions}. */
export type InSurroundings = RuntimeOptions;
