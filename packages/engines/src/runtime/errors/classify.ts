/** Decides whether a refused write is worth retrying, or was refused because of its size. */
import { EngineError, type EngineErrorReason } from './engine-error.ts';

/** Reasons that concern the user or the connection, not the data. */
const ACCESS_REASONS: readonly (EngineErrorReason | undefined)[] = [
  'permission-denied',
  'permission-pending',
  'login-rejected',
  'tls',
];

/** No backend is known to refuse a smaller write in its default configuration. */
export const LARGE_BYTES = 32_768;

/**
 * Whether a refusal is unrelated to the `bytes` being written, so that the write is worth retrying. A script that
 * revokes and regrants privileges causes such refusals for a moment. A refusal without a known reason counts as "too
 * large" only for writes of {@link LARGE_BYTES} or more.
 */
export function isDenied(error: unknown, bytes: number = 0): boolean {
  if (!(error instanceof EngineError)) return false;
  const { code, reason } = error;
  // PostgreSQL reports a table as missing if the user may not use its schema. An old schema, though, will not recover.
  if (code === 'not-prepared') return reason !== 'expiry-table-missing';
  return code === 'refused' && (ACCESS_REASONS.includes(reason) || (bytes < LARGE_BYTES && reason !== 'too-large'));
}

/** Whether a write of `bytes` was refused because of its size, or presumably so. */
export const isTooLarge = (error: unknown, bytes: number): error is EngineError =>
  error instanceof EngineError && error.code === 'refused' && !isDenied(error, bytes);

/** How long a caller whose work is done waits for such a denial to end. */
export const DENIED_MS = 5000;

/** Classifies a refusal by wording that many servers and proxies share. Pass only their text, never our own. */
export function reasonInServerText(text: string): EngineErrorReason | undefined {
  if (/permission denied/i.test(text)) return 'permission-denied';
  return /too (?:large|big)/i.test(text) ? 'too-large' : undefined;
}

/** Classifies a refusal by an HTTP server or proxy. */
export function reasonOfHttpRefusal(status: number, body: string): EngineErrorReason | undefined {
  if (status === 401 || status === 403) return 'permission-denied';
  return status === 413 ? 'too-large' : reasonInServerText(body);
}
