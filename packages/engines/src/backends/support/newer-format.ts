import type { Backend } from '../../ports/backend.ts';
import { Precondition } from '../../runtime/async/precondition.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** Refuses stored data that a later release has migrated, because this one could misread or damage it. */
export function checkNotNewer(what: string, stored: number, supported: number): void {
  if (stored <= supported) return;
  throw new EngineError(
    'unsupported',
    `${what} has version ${stored}, but this release of Quorate supports up to ${supported}: upgrade this process, or restore a backup from before the upgrade`,
    { outcome: 'not-applied' },
  );
}

type Method = (...parameters: unknown[]) => Promise<unknown>;

/** The methods with which a producer, a worker, a consumer or an operator first changes stored work. */
const QUEUE_METHODS = ['exchange', 'cancel', 'redrive', 'purge', 'update', 'delete', 'post', 'reopen', 'reopenEach'];

/**
 * Makes queues and streams check the stored version before their first write, for a process that never calls
 * `prepare()`. A write in the application's transaction is exempt, because the check would need a second connection.
 * Set `isMet` of the result when `prepare()` has succeeded.
 */
export function checkBeforeFirstUse<Tx>(
  { queues, streams }: Required<Pick<Backend<Tx>, 'queues' | 'streams'>>,
  check: () => Promise<unknown>,
): Precondition {
  const isKnown = new Precondition(async () => {
    await check().catch((error: unknown) => {
      // Missing tables or privileges are for the request itself to report.
      if (isTransient(error) || ['unsupported', 'invalid-argument'].includes(Object(error).code)) throw error;
    });
  });
  const protect = (store: object, name: string, txIndex?: number): void => {
    const methods = store as Record<string, Method | undefined>;
    const send = methods[name]?.bind(store);
    if (send === undefined) return;
    const checked = isKnown.before(send);
    methods[name] =
      txIndex === undefined ? checked : (...given) => (given[txIndex] === undefined ? checked : send)(...given);
  };
  for (const name of QUEUE_METHODS) protect(queues, name);
  protect(queues, 'add', 2);
  protect(streams, 'append', 2);
  protect(streams, 'load');
  protect(streams, 'loadMany');
  return isKnown;
}
