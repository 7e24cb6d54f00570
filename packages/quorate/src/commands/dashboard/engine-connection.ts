import type { Coordinator } from '@quorate/engines';
import { HttpError } from '../../dashboard/section.ts';
import type { OpenEngine } from '../engines/engine-url.ts';

/**
 * Keeps an engine open for a long-running command. The CLI's clients do not reconnect, so the engine is closed after a
 * failure, and opened again by the next request.
 */
export class EngineConnection {
  readonly #open: () => Promise<OpenEngine>;
  #engine: Promise<OpenEngine> | undefined;

  constructor(open: () => Promise<OpenEngine>) {
    this.#open = open;
  }

  async use<T>(work: (shared: Coordinator<never>) => Promise<T>): Promise<T> {
    this.#engine ??= this.#open();
    const engine = this.#engine;
    try {
      return await work((await engine).shared);
    } catch (error) {
      const isBadRequest = error instanceof HttpError || Object(error).code === 'invalid-argument';
      if (!isBadRequest && this.#engine === engine) void this.close();
      throw error;
    }
  }

  /** Never rejects. */
  async close(): Promise<void> {
    const engine = this.#engine;
    this.#engine = undefined;
    const disconnect = async ({ shared, close }: OpenEngine): Promise<void> => {
      await shared.close().finally(close);
    };
    await engine?.then(disconnect).catch(() => {});
  }
}
