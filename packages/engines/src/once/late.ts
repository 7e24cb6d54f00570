import { EngineError } from '../engine-error.ts';
import type { Place } from '../lock/lock.ts';
import { rest } from '../world.ts';

const AGAIN_MS = 1000;
/** Ten minutes. */
const ATTEMPTS_MAX = 600;

/** Between two attempts to keep an answer while its lease lasts: short for as long as a caller commonly waits. */
export const againMs = (attempt: number): number => (attempt < 200 ? 50 : AGAIN_MS);

export const mayPass = (error: unknown): boolean => error instanceof EngineError && error.retryable;

/** For what an engine that was away has to hear, when no caller waits for that any more. Never rejects. */
export async function tellLate<Tx>({ env, lines }: Place<Tx>, tell: () => Promise<unknown>): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX && !lines.closing.aborted; attempt++) {
    try {
      return void (await tell());
    } catch (error) {
      if (!mayPass(error)) return;
    }
    await rest(env, AGAIN_MS, lines.closing);
  }
}
