/**
 * Runs inside a network namespace: starts the workloads against the endpoints in its argument, and obeys the lines
 * `progress` and `finish` on its standard input. It answers each step with one line of JSON.
 */
import { createInterface } from 'node:readline';
import { KvWorkloads } from './workloads.ts';

const answer = (value: unknown): boolean => process.stdout.write(`${JSON.stringify(value)}\n`);

await using load = new KvWorkloads();
await load.start(process.argv[2]!.split(','));
answer('started');
for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'finish') {
    answer({ anomalies: await load.finish(), committed: load.committed });
    break;
  }
  await load.progress(100);
  answer('progressed');
}
