// The worker: the only process with the workflow's code.
import { sqlite } from 'quorate/engines/sqlite';
import { orders } from './contract.mjs';

const shared = sqlite(process.argv[2]);
await shared.prepare();

async function fulfil(wf, item) {
  const payment = await wf.request('pay');
  await payment.reply(`received ${payment.value}`);
  return wf.step('ship', () => `shipped the ${item}`);
}

shared.workflow(orders, fulfil, { version: 2 }).work({ pollMs: 50 });
process.once('disconnect', () => shared.close());
