/** Stores runs as an earlier release has left them. */
import { newJob } from '../../../queue-jobs/new-jobs.ts';
import type { WorkflowHistory } from '../../api/replay.ts';
import type { Setting } from '../../workflow.fixture.ts';
import type { Port } from '../run-store.ts';
import { cancelMessage, type Entry, jobIdOf, type Message, queueOf, resultMessage } from './run.ts';

/** Returns the messages that the run had been sent. */
function inboxOf(id: string, journal: readonly Entry[]): Message[] {
  return journal.flatMap((entry): Message[] => {
    if (entry.kind === 'cancelled') return [cancelMessage('orders', id, entry.atMs)];
    if ((entry.kind !== 'done' && entry.kind !== 'failed') || entry.message === undefined) return [];
    const { call, atMs } = entry;
    const value = entry.kind === 'done' ? entry.value : undefined;
    if (call.type === 'receive') return [{ kind: 'signal', id: `${entry.message}`, name: call.name, value, atMs }];
    return [resultMessage({ call }, entry.kind === 'done' ? { kind: 'done', value } : entry, atMs)];
  });
}

/** Stores a run of the workflow `orders` with its first `length` entries, whose worker then crashes. */
export async function store(
  { env, backend }: Setting,
  { journal, ...data }: WorkflowHistory,
  length: number,
): Promise<void> {
  const port = backend.queues as Port;
  const queue = queueOf('orders');
  const id = jobIdOf('orders', data.id);
  await port.add(queue, [{ ...newJob(env, JSON.stringify(data), {}), id, isNamed: true }]);
  const claimId = '0'.repeat(24);
  await port.exchange(queue, [], { claimId, isRepeat: false, limit: 1, ttlMs: 1000, acceptsSuspect: true });
  for (const message of inboxOf(data.id, journal as Entry[]))
    await port.post(queue, [{ id, record: JSON.stringify([message]), isUrgent: false }]);
  for (const [position, entry] of journal.slice(0, length).entries())
    await port.append(queue, [{ id, claimId, position, record: JSON.stringify([entry]) }], 1000);
}
