import { fieldOf } from './errors/field-of.ts';

/**
 * Calls a listener of the application, without awaiting it. If it throws or rejects, `onFailure` gets the error, so
 * that it neither disturbs the caller nor ends the process. By default, the error becomes a process warning.
 */
export function callListener(call: () => unknown, onFailure: (error: unknown) => void = warn): void {
  try {
    const result = call();
    if (result !== undefined) Promise.resolve(result).catch(onFailure);
  } catch (error) {
    onFailure(error);
  }
}

interface Host {
  readonly process?: { emitWarning?(message: string, options: object): void };
  /** A browser reports the error on its console. */
  reportError?(error: unknown): void;
}

function warn(error: unknown): void {
  const host: Host = globalThis;
  if (host.process?.emitWarning === undefined) return host.reportError?.(error);
  host.process.emitWarning(`a listener failed: ${fieldOf(error, 'message') ?? typeof error}`, {
    code: 'QUORATE_LISTENER',
  });
}
