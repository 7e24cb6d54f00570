// Log lines and error reports that name the tenant and the request, wherever the work runs.
// `node main.mjs` prints:
//
//   [acme r-1] placing the order
//   [acme r-1] workflow orders order-7: waiting for approval
//   [acme r-1] workflow orders order-7: approved
//   [acme r-1] workflow orders order-7, step charge: charging the card
//   [acme r-1] queue receipts receipt-7: sending the receipt
//   report for acme r-1: queue receipts receipt-7 is dead after attempt 1, MailError: no such mailbox

import { AsyncLocalStorage } from 'node:async_hooks';
import { sandbox } from 'quorate/testing';

const store = new AsyncLocalStorage();

/** With pino, `mixin: () => ({ ...store.getStore() })` adds the same fields. */
function log(message) {
  const { tenant, requestId, work } = store.getStore() ?? {};
  console.log(`[${tenant} ${requestId}] ${work === undefined ? '' : `${work}: `}${message}`);
}

// Pass the same options to `postgres(pool, options)` or another backend function, in every process.
const options = {
  // Only these two are stored. `work` describes the handler that is running, and would be wrong for the next one.
  context: () => ({ tenant: store.getStore()?.tenant, requestId: store.getStore()?.requestId }),
  around({ kind, name, id, step, context }, next) {
    const work = `${kind} ${name} ${id}${step === undefined ? '' : `, step ${step}`}`;
    return store.run({ ...context, work }, next);
  },
  // With Sentry: `Sentry.captureException(error, { tags: { kind, name, id, ...context } })`.
  onFailed({ kind, name, id, attempt, state, context, error }) {
    const what = `${kind} ${name} ${id} is ${state} after attempt ${attempt}`;
    console.log(
      `report for ${context.tenant} ${context.requestId}: ${what}, ${error.constructor.name}: ${error.message}`,
    );
  },
  onWarning() {},
};

class MailError extends Error {
  retryable = false;
}

function startProcess(shared) {
  const receipts = shared.queue('receipts');
  receipts.work(() => {
    log('sending the receipt');
    throw new MailError('no such mailbox');
  });
  const orders = shared.workflow('orders', async (wf) => {
    // A worker that continues the run executes the function from the top.
    const logOnce = (message) => wf.isReplaying || log(message);
    logOnce('waiting for approval');
    await wf.receive('approval');
    logOnce('approved');
    await wf.step('charge', async () => {
      log('charging the card');
      await receipts.add({ order: wf.id }, { id: 'receipt-7' });
    });
  });
  orders.work();
  return orders;
}

await using box = sandbox();
const first = box.instance(options);
const orders = startProcess(first);

// An HTTP middleware would do this for each request.
await store.run({ tenant: 'acme', requestId: 'r-1' }, () => {
  log('placing the order');
  return orders.start('order-7');
});
await box.advance(1000);

// Another process continues the run, and knows the tenant.
await box.crash(first);
await startProcess(box.instance(options)).signal('order-7', 'approval');
await box.advance(60_000);
