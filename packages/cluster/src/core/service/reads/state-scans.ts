/** Reads of the whole state, which yield to the event loop between slices. */
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import { CoreError } from '../../../protocol/errors.ts';
import type { Core } from '../../core.ts';
import type { CoreMachine } from '../../machine/index.ts';

export async function hashOf(env: Env, machine: CoreMachine, revision: number): ReturnType<Core['hash']> {
  const slices = machine.hash(revision);
  for (;;) {
    const { value, done } = slices.next();
    if (done !== true) await sleep(env, 0);
    else if (value instanceof CoreError) throw value;
    else return value;
  }
}

export async function* backupChunks(env: Env, machine: CoreMachine): AsyncGenerator<Uint8Array, void> {
  // Copy each chunk, because the caller may keep it and the buffer is reused.
  for await (const chunk of machine.copy()) {
    if (chunk.length > 0) yield chunk.slice();
    else await sleep(env, 0);
  }
}
