import type { ScanOptions, ScanOutcome } from './recovery.ts';

/** @deprecated Use {@link ScanOptions}. */
export type ScanOrder = ScanOptions;
/** @deprecated Use {@link ScanOutcome}. */
export type Verdict = ScanOutcome;
