/** Reports failures as process warnings, because Socket.IO ignores those of an adapter. */
import { withoutControls } from '@quorate/patterns/base';
import { hasEnded } from './shared-channels.ts';

/** Minimum interval between two identical warnings. */
const WARNING_INTERVAL_MS = 60_000;

export function emitWarning(what: string, error: unknown): void {
  process.emitWarning(`${what}: ${withoutControls(String(error))}`, { code: 'QUORATE_SOCKET_IO' });
}

/** The rate-limited warnings of one adapter. */
export class Warnings {
  readonly #quietUntil: Map<string, number> = new Map();
  #isClosed = false;

  warn(what: string, error: unknown): void {
    if (this.#isClosed || hasEnded(error) || performance.now() < (this.#quietUntil.get(what) ?? 0)) return;
    this.#quietUntil.set(what, performance.now() + WARNING_INTERVAL_MS);
    emitWarning(what, error);
  }

  /** Ignores all later failures. */
  close(): void {
    this.#isClosed = true;
  }
}
