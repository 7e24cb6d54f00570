import type { EngineError } from '../../runtime/errors/engine-error.ts';
import { textOf } from './job-record.ts';

export const isStopped = ({ aborted, reason }: AbortSignal): boolean =>
  aborted && (reason as Partial<EngineError>).code !== 'timed-out';

export function warn(name: string, error: unknown): void {
  process.emitWarning(`job ${name} failed: ${textOf(error)}`, { code: 'QUORATE_JOB' });
}
