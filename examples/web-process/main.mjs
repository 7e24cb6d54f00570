// A web process that starts and controls runs with only their contract. The worker is another process.
// `node main.mjs` prints:
//
//   refused: the input does not match the workflow's schema: expected a string
//   reply: received 20
//   result: shipped the lamp, by version 2
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sqlite } from 'quorate/engines/sqlite';
import { orders } from './contract.mjs';

await using folder = await mkdtempDisposable(join(tmpdir(), 'orders-'));
const file = join(folder.path, 'shop.db');
await using shared = sqlite(file); // or postgres(pool), where start() takes { tx }
await shared.prepare();
const runs = shared.workflow(orders);

await runs.start('order-6', 42).catch((error) => console.log(`refused: ${error.message}`));

// The run starts only if the application's transaction commits. No worker needs to be running.
await shared.transaction((tx) => shared.within(tx).start(runs, 'order-7', 'lamp'));

const worker = fork(join(import.meta.dirname, 'worker.mjs'), [file]);
console.log(`reply: ${await runs.request('order-7', 'pay', 20)}`);
console.log(`result: ${await runs.result('order-7')}, by version ${(await runs.get('order-7')).version}`);

worker.disconnect();
await once(worker, 'exit');
