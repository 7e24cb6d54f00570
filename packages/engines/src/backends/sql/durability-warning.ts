import type { Warnings } from '../../runtime/warnings.ts';

/**
 * Warns, once per process and setting, that the server acknowledges writes before they are on disk. This is not an
 * error, because test suites commonly run that way and some applications accept the risk.
 */
export function warnOfLostWrites(warnings: Warnings, server: string, setting: string): void {
  const message = `${server}: with ${setting}, a crash can lose acknowledged writes, so two processes may hold one lock and work may run twice`;
  warnings.once('QUORATE_DURABILITY', message, { scope: globalThis });
}
