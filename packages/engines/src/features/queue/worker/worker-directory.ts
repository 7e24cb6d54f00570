/** Tells operators which workers are running. */
import type { Context } from '../../../runtime/context.ts';
import { listProcesses } from '../../../runtime/process-directory.ts';
import type { QueueWorkerInfo } from '../../../runtime/worker-info.ts';

export type { QueueWorkerInfo };

/** Lists the workers of all queues, oldest first. */
export async function listWorkers(context: Context<unknown>, timeoutMs: number): Promise<QueueWorkerInfo[]> {
  const workers = (await listProcesses(context, timeoutMs)).flatMap((process) => process.workers);
  return workers.sort((a, b) => a.startedAt.getTime() - b.startedAt.getTime());
}
