/** Sends an input in the way that its plan names, and records the outcome in the ledger. */
import type { Application } from './application.fixture.ts';
import { optionsOf } from './calls.fixture.ts';
import type { Input } from './plan.fixture.ts';

/** Rejects like the call. It may be repeated with the same input. */
export async function send(application: Application, input: Input): Promise<void> {
  const { ledger } = application.setting;
  const sending = ledger.begin(input);
  if (input.kind === 'cancel') ledger.cancelled.add(`orders/${input.id}`);
  const { settledAt } = sending;
  sending.settledAt = Number.POSITIVE_INFINITY;
  try {
    const result = await deliver(application, input);
    ledger.note(`${input.token} is acknowledged: ${JSON.stringify(result)}`);
    sending.acknowledgedAt ??= ledger.tick();
    sending.settledAt = Math.max(settledAt, ledger.tick());
    if (input.kind === 'signal' && result === false) ledger.discard([input.token], 'ifRunning');
    if (input.kind === 'cancel' && result === false) ledger.discard([input.token], 'no run to cancel');
  } catch (error) {
    ledger.note(`${input.token} is rejected: ${String(error)}`);
    throw error;
  }
}

function deliver(application: Application, input: Input): Promise<unknown> {
  const { via, token } = input;
  const { shared, setting } = application;
  if (typeof via === 'object') return application.stream(via.stream).append([{ id: token, key: via.key, body: token }]);
  const statement = via === 'sql' && setting.offers.includes('sql') ? statementOf(application, input) : undefined;
  if (statement !== undefined)
    return shared.transaction(async (tx: Queryable) => void (await tx.query(statement.text, statement.values)));
  if (setting.offers.includes('transaction') && (via !== 'call' || input.kind === 'message'))
    return shared.transaction(async (tx) => void (await call(application, input, tx)));
  return call(application, input, undefined);
}

interface Queryable {
  query(text: string, values: unknown[]): Promise<unknown>;
}

function call(application: Application, input: Input, tx: undefined): Promise<unknown> {
  const { token } = input;
  const options = { ...optionsOf(input), ...(tx === undefined ? {} : { tx }) };
  switch (input.kind) {
    case 'job':
      return application.jobs.add(token, options);
    case 'start':
      return application.orders.start(input.id, token, options);
    case 'cancel':
      return application.orders.cancel(input.id);
    case 'signal':
      return application.orders.signal(input.id, 'signal', token, { ...options, dedupeKey: token });
    case 'item':
    case 'note':
      return application.digests.signal(input.id, input.kind, token, { ...options, dedupeKey: token });
    case 'payment':
      return application.stream('payments').append([{ id: token, key: input.id, body: token }], options);
    case 'event':
      return application.stream('events').append([{ id: token, key: input.key, body: token }], options);
    case 'message':
      return application.outbox.send(tx, { key: input.key, body: token });
  }
}

/** Returns the call of a SQL function, if there is one with the input's options. */
function statementOf({ jobs, orders }: Application, input: Input): { text: string; values: unknown[] } | undefined {
  const value = JSON.stringify(input.token);
  const whenUsed = 'ignoresUsed' in input && input.ignoresUsed ? ", when_used => 'ignore'" : '';
  if (input.kind === 'job' && input.debounce === undefined)
    return {
      text: `select quorate_add_job($1, $2, id => $3, key => $4${whenUsed})`,
      values: [jobs.name, value, input.id, input.key],
    };
  if (input.kind === 'start' && input.deadlineMs === undefined)
    return { text: `select quorate_start_run($1, $2, $3${whenUsed})`, values: [orders.name, input.id, value] };
  if (input.kind !== 'signal' || input.ifRunning) return undefined;
  return {
    text: "select quorate_signal($1, $2, 'signal', $3, dedupe_key => $4)",
    values: [orders.name, input.id, value, input.token],
  };
}
