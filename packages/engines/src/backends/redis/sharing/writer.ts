/**
 * ioredis resends a command if the connection broke before the reply. So a write that must apply once has a sequence
 * number, and the server keeps the numbers that their writer may still resend.
 */
import { readFileSync } from 'node:fs';
import { Authors } from './authors.ts';

/** The Lua that recognises a repeated write. */
export const ONCE_ONLY: string = readFileSync(new URL('./lua/once-only.lua', import.meta.url), 'utf8');

/** The identity and sequence numbers of one process. */
export class Writer {
  /** Also used as the actor in values that record their writers. */
  readonly actor: string;
  readonly authors: Authors;
  /** The numbers of unanswered writes, oldest first. */
  readonly #waiting: Set<number> = new Set();
  #last = 0;

  constructor(actor: string) {
    this.actor = actor;
    this.authors = new Authors(actor);
  }

  /** Calls `send` with this write's number, and that of the oldest unanswered write. */
  async numbered<T>(send: (numbers: readonly string[]) => Promise<T>): Promise<T> {
    const number = ++this.#last;
    const [oldest] = this.#waiting.add(number);
    try {
      return await send([String(number), String(oldest)]);
    } finally {
      this.#waiting.delete(number);
    }
  }
}
