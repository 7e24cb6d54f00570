import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { Lock } from '../lock/lock.ts';
import { readJournal, SagaJournal } from './journal.ts';
import { checkSagaId, checkSagaName } from './saga-definition.ts';
import { SagaKeys } from './saga-keys.ts';
import { acquireFreeSlot } from './slots.ts';

/**
 * Resumes a stuck saga without knowing its steps. It moves the saga to a free slot and releases that slot, so that
 * `recover()` finds it as if its runner had crashed. Returns false if the saga is not stuck.
 */
export async function resumeStuckSaga<Tx>(
  context: Context<Tx>,
  name: string,
  id: string,
  timeoutMs: number,
): Promise<boolean> {
  const { env, backend, limiters } = context;
  const keys = new SagaKeys(checkSagaName(name));
  checkSagaId(name, id);
  const log = keys.log(id);
  const entries = await readJournal(context.values, 'inspect', (from, limit) =>
    withTimeouts(env, backend.logs, timeoutMs).read(log, from, limit),
  );
  if (entries.length === 0 && (await withTimeouts(env, backend.records, timeoutMs).get(keys.ended(id))) === undefined)
    throw new EngineError('invalid-argument', `there is no saga ${id} of ${name}`, { reason: 'not-found' });
  if (entries.at(-1)?.kind !== 'stuck') return false;
  const { slot, lease } = await acquireFreeSlot(env, name, async (slot) => {
    const lease = await new Lock(context, keys.lease(slot), { timeoutMs }).tryAcquire();
    return lease && { slot, lease };
  });
  try {
    const journal = new SagaJournal(context, lease, limiters.background('saga'));
    return await journal.reopen(keys.open(slot, id), (claim) =>
      journal.append(log, entries.length, { kind: 'resumed', ...claim }),
    );
  } finally {
    await lease[Symbol.asyncDispose]();
  }
}
