/**
 * Resumes abandoned sagas in a process that has not called `recover()`. Unlike that loop, it must not keep a script
 * alive, so it holds no lease and no referenced timer while there is nothing to resume.
 */
import { offAbort, onAbort } from '@quorate/patterns/base';
import { isProcessEnv } from '../../runtime/process/real-env.ts';
import { hasRecords } from './recovery.ts';
import type { SagaDefinition } from './saga-definition.ts';
import type { SagaSlots } from './slots.ts';

/** Longer than the idle timeout of a `pg.Pool`, whose open connection would also keep the process alive. */
const POLL_MS = 15_000;

/** Runs until `isWanted` returns false or the coordinator closes. Never rejects. */
export async function recoverByDefault<Tx, I, R>(
  { context, keys }: SagaDefinition<Tx, I, R>,
  slots: SagaSlots<Tx, I, R>,
  isWanted: () => boolean,
): Promise<void> {
  const { env, backend, shutdown, waitLoop } = context;
  const isRealTime = isProcessEnv(env);
  // Sagas in the memory of this process end with it.
  if (isRealTime && backend.isInProcess === true) return;
  const query = { kind: 'records', prefix: keys.openPrefix, limit: 1 } as const;
  const signals = [shutdown.draining, shutdown.closing];
  for (;;) {
    await (isRealTime
      ? sleepUnreferenced(POLL_MS, shutdown.closing)
      : waitLoop.wait(query, { pollMs: POLL_MS, isDue: hasRecords, signals }));
    if (shutdown.phase !== 'open' || !isWanted()) return;
    // The application's own calls report a backend that is unreachable or not prepared.
    await slots.takeOverAbandoned().catch(() => {});
  }
}

function sleepUnreferenced(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = {
      handleEvent(): void {
        clearTimeout(timer);
        offAbort(signal, end);
        resolve();
      },
    };
    const timer = setTimeout(end.handleEvent, ms);
    timer.unref?.();
    onAbort(signal, end);
  });
}
