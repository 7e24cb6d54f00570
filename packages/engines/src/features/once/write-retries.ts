/** Retries of the writes that record finished work. The work cannot be undone, so they outlast its caller. */
import { retry } from '../../runtime/async/retry.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { DENIED_MS, isDenied, isTransient } from '../../runtime/errors/classify.ts';
import { messageOf } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';

/** Retries are frequent for about ten seconds, which is how long a caller usually waits. */
const FAST_RETRIES = 200;
const FAST_DELAY_MS = 50;
const SLOW_DELAY_MS = 1000;
/** About ten minutes. */
const BACKGROUND_ATTEMPTS = 600;

export type Attempt<T = unknown> = () => Promise<T>;

/** Whether a failed write of `sizeBytes` may succeed later. */
export const isWorthRetrying = (error: unknown, sizeBytes = 0): boolean =>
  isTransient(error) || isDenied(error, sizeBytes);

/** Returns a function that attempts `write` with a timeout. An attempt that succeeds after its timeout still counts. */
export function attemptsAt<Tx, T>(context: Context<Tx>, name: string, write: () => Promise<T>): Attempt<T> {
  let state: 'new' | 'attempted' | 'written' = 'new';
  const { promise: success, resolve: succeed } = Promise.withResolvers<T>();
  const send = async (): Promise<T> => {
    succeed(await write());
    state = 'written';
    return success;
  };
  const attempt = (): Promise<T> =>
    state === 'written' ? success : withTimeout(context.env, REQUEST_TIMEOUT_MS, `storing the result of ${name}`, send);
  return () => {
    if (state !== 'new') return Promise.race([success, context.limiters.retries.run(attempt)]);
    state = 'attempted';
    return attempt();
  };
}

export interface ResultWrite {
  readonly name: string;
  readonly sizeBytes: number;
  readonly attempt: Attempt;
  /** Whether the caller should stop waiting, usually because its lease has ended. */
  isOverdue(): boolean;
  /** Called if the retries continue in the background, with a promise that resolves when they end. */
  onBackground?(ended: Promise<unknown>): void;
}

/** Retries a write until it is overdue. It then rejects, and the retries continue in the background. */
export async function writeResult<Tx>(context: Context<Tx>, write: ResultWrite): Promise<void> {
  const { env, warnings } = context;
  const { name, sizeBytes, attempt } = write;
  const since = env.clock.monotonic();
  const isStillDenied = (error: unknown): boolean =>
    isDenied(error, sizeBytes) && env.clock.monotonic() - since > DENIED_MS;
  try {
    await retry(env, attempt, {
      delayMs: (failures) => (failures <= FAST_RETRIES ? FAST_DELAY_MS : SLOW_DELAY_MS),
      retryIf: (error) => isWorthRetrying(error, sizeBytes) && !write.isOverdue() && !isStillDenied(error),
    });
  } catch (error) {
    if (!isWorthRetrying(error, sizeBytes)) throw error;
    const ended = retryInBackground(context, attempt, sizeBytes).catch((last: unknown) => {
      const message = `the outcome of ${name} was never stored, so a retry of that key may repeat its work or get a 500`;
      // An outage can affect thousands of keys, so warn at most once a minute.
      const key = `unstored ${Math.floor(env.clock.monotonic() / 60_000)}`;
      warnings.once('QUORATE_IDEMPOTENCY', `${message}: ${messageOf(last)}`, { key, error: last });
    });
    write.onBackground?.(ended);
    throw error;
  }
}

/** Retries a write that no caller waits for. Rejects after about ten minutes, or when the coordinator closes. */
export async function retryInBackground<Tx>(
  { env, shutdown }: Context<Tx>,
  attempt: Attempt,
  sizeBytes = 0,
): Promise<void> {
  shutdown.closing.throwIfAborted();
  await retry(env, attempt, {
    delayMs: SLOW_DELAY_MS,
    retryIf: (error, failures) => failures < BACKGROUND_ATTEMPTS && isWorthRetrying(error, sizeBytes),
    signals: [shutdown.closing],
  });
}
