/** Derives the `reason` of an error from what a server or proxy responded. */
import type { EngineErrorReason } from '../../../runtime/errors/engine-error.ts';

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
