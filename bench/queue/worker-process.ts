/** One worker process. It counts the jobs that it handles, and answers each command of `workers.ts` with a report. */

import type { Address } from './address.ts';
import { CONTENDERS, type QueueClient } from './contenders.ts';

export type Command =
  | { readonly kind: 'open'; readonly contender: number; readonly address: Address }
  | { readonly kind: 'work'; readonly keepMs?: number | undefined }
  | { readonly kind: 'report' | 'weigh' | 'close' };

export interface Report {
  readonly handled: number;
  /** The size of the heap. After `weigh`, it contains no garbage. */
  readonly heapBytes: number;
}

let client: QueueClient | undefined;
let handled = 0;

async function obey(command: Command): Promise<Report> {
  if (command.kind === 'open') {
    handled = 0;
    client = await CONTENDERS[command.contender]!.open(command.address);
  }
  if (command.kind === 'work') await client!.work(() => void handled++, command.keepMs);
  if (command.kind === 'close') await client!.close();
  if (command.kind === 'weigh') gc!();
  return { handled, heapBytes: command.kind === 'weigh' ? process.memoryUsage().heapUsed : 0 };
}

process.on('message', async (command: Command) => process.send!(await obey(command)));
process.on('disconnect', () => process.exit());
