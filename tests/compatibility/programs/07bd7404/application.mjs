/** The application that wrote the samples, and that is started on them again. */
import { defineActor } from 'quorate/actors';
import { LONG_MS, TEXT } from '../support/values.mjs';

export const BASE_PORT = 35800;
export const ACTORS = { shards: 4, ttlMs: 6000 };
/** A schedule that is first due in 2069. */
export const RARELY = { everyMs: 4 * LONG_MS, ttlMs: 6000, retryDelayMs: () => 100, onError() {} };

/**
 * Plain JSON that an encoding for dates, bytes or big numbers could mistake for its own. Each is stored as a whole
 * value.
 */
const DATE = '2024-02-29T12:00:00.000Z';
const LOOKALIKES = [
  DATE,
  { $type: 'Date' },
  { $type: 'Date', value: DATE },
  { json: 1, meta: {} },
  { json: DATE, meta: { values: ['Date'], v: 1 } },
  { $date: DATE },
  { $bigint: '1' },
  { $bytes: 'AAE=' },
  { __type: 'Map', value: [['a', 1]] },
  { type: 'Buffer', data: [0, 255] },
  { value: DATE, types: [[[], 'Date']] },
  [['Date', DATE]],
  '{"$type":"Date"}',
  `\u0000${TEXT}`,
  null,
];
export const VALUES = [...LOOKALIKES, { at: DATE, all: LOOKALIKES }];

/**
 * `act(key, value)` does each step, with the value that it should return. `isBroken` is a fault that makes runs of
 * `faulty` stuck.
 */
export function workflowsOf(shared, act, isBroken) {
  const parcels = shared.workflow('parcels', async (wf, item) => [item, await wf.receive('delivered')]);
  const orders = shared.workflow(
    'orders',
    async (wf, { waitMs = LONG_MS, sleepMs = 1, retryMs = 1, items = [] }) => {
      const step = (name, options) => wf.step(name, ({ key }) => act(key), options);
      const reserved = await step('reserve', {
        retryDelayMs: () => retryMs,
        compensate: ({ undoes, result }) => act(`undo ${undoes} of ${result}`),
      });
      const payment = await wf.receive('payment', { timeoutMs: waitMs });
      if (!payment) throw new Error('not paid');
      const sent = await Promise.all(items.map((item) => wf.child(item, parcels, item)));
      await wf.sleep('rest', sleepMs);
      return [reserved, payment, sent, await step('close')];
    },
    { version: 2 },
  );
  const faulty = shared.workflow(
    'faulty',
    async (wf) => [await wf.step('first', ({ key }) => act(key)), await wf.sleep('rest', isBroken ? NaN : 1)][0],
  );

  // A value passes through an input, a step, a received signal, a child and a signal that has not been received.
  const mirror = shared.workflow('mirror', async (_, value) => value);
  const echo = shared.workflow('echo', async (wf, value) => {
    const seen = [
      value,
      await wf.step('copy', ({ key }) => act(key, value)),
      await wf.receive('early'),
      await wf.child('child', mirror, value),
    ];
    await wf.receive('go');
    return [...seen, await wf.receive('late')];
  });
  return { parcels, orders, faulty, mirror, echo };
}

/** A saga of two steps; `act(step, scope, call)` does each of them, and undoes the first. */
export const paymentsOf = (shared, act, name = 'payments') =>
  shared.sagas(
    name,
    [
      { name: 'reserve', run: (...all) => act('reserve', ...all), compensate: (...all) => act('release', ...all) },
      { name: 'pay', run: (...all) => act('pay', ...all) },
    ],
    { version: 3, ttlMs: 6000, keepMs: LONG_MS },
  );

export const box = defineActor('box', {
  state: () => ({ fired: [] }),
  calls: {
    keep(self, value) {
      self.state.value = value;
    },
    remind: (self, options) => self.alarm('remind', options),
  },
  reads: { state: (self) => self.state },
  alarms: { remind: (self, argument, id) => void self.state.fired.push([id, argument]) },
});

export const cacheOf = (shared, loader) => shared.cache('prices', loader, { freshMs: LONG_MS });
/** Unlike the other features, these two keep the types that JSON lacks. */
export const TYPED = { date: new Date(DATE), map: new Map([['a', new Set([1])]]), plain: VALUES };

/** Stores messages in the outbox `hooks`, in one transaction. */
export function send(shared, ...messages) {
  const outbox = shared.outbox('hooks');
  return shared.transaction(
    shared.capabilities.includes('sync-transactions')
      ? (tx) => {
          for (const message of messages) shared.within(tx).send(outbox, message);
        }
      : async (tx) => {
          for (const message of messages) await outbox.send(tx, message);
        },
  );
}

/** Calls `ask` with the id under which each of `VALUES` is stored. */
export const forValues = (ask) => Promise.all(VALUES.map((_, at) => ask(`${at}`)));
