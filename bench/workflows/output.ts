/** The workloads of a run's output. A step emits the current time, and another process reads it. */
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';

/** The reader has attached after this time. */
const LEAD_MS = 300;

export interface Emission {
  readonly forMs: number;
  /** The pause between two chunks. With 0, each still comes in its own iteration of the event loop. */
  readonly gapMs: number;
}

export interface Emitted {
  readonly count: number;
  readonly startedAt: number;
}

/** All processes of a machine share this clock. */
export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** The body of the step. */
export async function emitTimes({ forMs, gapMs }: Emission, emit: (atMs: number) => unknown): Promise<Emitted> {
  await sleep(LEAD_MS);
  const startedAt = nowMs();
  let count = 0;
  for (; nowMs() < startedAt + forMs; count++) {
    await emit(nowMs());
    await (gapMs > 0 ? sleep(gapMs) : setImmediate());
  }
  return { count, startedAt };
}
