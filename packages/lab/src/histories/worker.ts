/**
 * A worker that checks one history and reports its progress. The check is synchronous, so terminate the worker to
 * cancel it.
 */
import { type CheckOutcome, check, type Progress } from './check.ts';

export type FromChecker =
  { readonly judged: CheckOutcome } | { readonly progress: Progress } | { readonly problem: string };

/** The minimum interval between progress reports. */
const REPORT_MS = 200;

const send = (message: FromChecker): void => postMessage(message);

addEventListener('message', ({ data }: MessageEvent<Blob>) => void answer(data));

async function answer(file: Blob): Promise<void> {
  let toldMs = 0;
  try {
    const judged = check(await file.text(), (progress) => {
      if (performance.now() - toldMs < REPORT_MS) return;
      toldMs = performance.now();
      send({ progress });
    });
    send({ judged });
  } catch (error) {
    send({ problem: error instanceof Error ? error.message : String(error) });
  }
}
