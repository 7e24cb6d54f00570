/** Erases what the workflow's other queues keep for a run: its late and refused signals. */
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { readEach } from '../../../runtime/async/read-each.ts';
import { EncodedValue } from '../../../runtime/values/codec.ts';
import { keyedIds, type Target } from '../../queue/management/keyed-jobs.ts';
import { actionQueueOf } from '../../queue/producer/stored-actions.ts';
import type { RelayedSignal, RunStore } from '../storage/run-store.ts';

/** It is small, because each signal may have 512 KiB. */
const SIGNALS_PER_READ = 16;

const targetOf = (store: RunStore, name: string): Target => ({
  name,
  store: store.port,
  request: (send) => store.call(send),
});

/**
 * Returns how many it has deleted. A refused start stays. It is other work with the same id, which can be redriven once
 * the deletion has freed that id.
 */
export async function deleteDeadLetters(store: RunStore, jobIds: readonly string[]): Promise<number> {
  const { port, context, signalQueue } = store;
  let deleted = 0;
  for (const name of [signalQueue.name, actionQueueOf(store.queue)]) {
    if ((await store.call(() => port.counts(name, 1))).dead === 0) continue;
    const isSignal = ({ data }: StoredQueueJob): boolean => {
      const request = Object(context.values.inspect(data));
      // A start from SQL is never encoded. An action that cannot be decoded may be a start.
      return name === signalQueue.name ? !('start' in request) : 'signal' in Object(request.action);
    };
    await readEach(jobIds, async (key) => {
      const left = await keyedIds(targetOf(store, name), { key, isDead: true });
      while (left.length > 0) {
        const some = left.splice(0, SIGNALS_PER_READ);
        const ids = (await store.call(() => port.get(name, some))).filter(isSignal).map(({ id }) => id);
        if (ids.length === 0) continue;
        await store.call(() => port.delete(name, ids, 'dead'));
        deleted += ids.length;
      }
    });
  }
  return deleted;
}

/**
 * Deletes the committed signals of finished runs that no worker has delivered yet. Each would become a dead letter, and
 * a repeated start from SQL would start its run again. A signal with `startWith` stays, because it belongs to the next run.
 */
export async function deleteUndelivered(store: RunStore, jobIds: readonly string[]): Promise<void> {
  const { port, context } = store;
  const { name } = store.signalQueue;
  const { waiting, delayed } = await store.call(() => port.counts(name, 1));
  if (waiting + delayed === 0) return;
  const mayStartRun = (data: string): boolean => {
    const request = context.values.inspect(data) as Partial<RelayedSignal> | EncodedValue;
    return request instanceof EncodedValue || request.message?.start !== undefined;
  };
  await readEach(jobIds, async (key) => {
    const left = await keyedIds(targetOf(store, name), { key, isDead: false });
    const ids: string[] = [];
    while (left.length > 0) {
      const some = left.splice(0, SIGNALS_PER_READ);
      const jobs = await store.call(() => port.get(name, some));
      // The later signals are for that next run too.
      if (jobs.some(({ data }) => mayStartRun(data))) return;
      ids.push(...some);
    }
    while (ids.length > 0) {
      const some = ids.splice(0, SIGNALS_PER_READ);
      await store.call(() => port.cancel(name, some, 'queued'));
      await store.call(() => port.delete(name, some));
    }
  });
}
