import type { IdGenerator } from './id-generator.ts';

/** @deprecated Use {@link IdGenerator}. */
export type IdMaker = IdGenerator;
