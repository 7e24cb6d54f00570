/** The application that wrote the samples. It also has the features of that of 07bd7404, except for its workflows. */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { openBackend } from 'quorate/engines';
import { LONG_MS, TEXT } from '../support/values.mjs';

// --- Values

/** Occurs only in values under the codec, so no archive has it in plain text. */
export const SECRET = 'for-no-other-eyes';
const KEY = Buffer.alloc(32, 'sample');
const codec = {
  encode(text) {
    const iv = randomBytes(12);
    const cipher = createCipheriv('aes-256-gcm', KEY, iv);
    return Buffer.concat([iv, cipher.update(text), cipher.final(), cipher.getAuthTag()]).toString('base64');
  },
  decode(text) {
    const bytes = Buffer.from(text, 'base64');
    const decipher = createDecipheriv('aes-256-gcm', KEY, bytes.subarray(0, 12));
    decipher.setAuthTag(bytes.subarray(-16));
    return Buffer.concat([decipher.update(bytes.subarray(12, -16)), decipher.final()]).toString();
  },
};
export const openEncrypted = (url, options) => openBackend(url, { codec, ...options });

const DATE = new Date('2024-02-29T12:00:00.123Z');
/** Every type that JSON lacks, and plain values that look like the envelope in which such types are stored. */
export const MIXED = {
  date: DATE,
  big: -(2n ** 70n),
  buffer: Buffer.from([0, 255, 128]),
  map: new Map([
    [1n, new Set([DATE, TEXT])],
    [{ a: 1 }, null],
  ]),
  arrays: [new Uint8Array([1, 2]), new Float64Array([0.5, -1]), new BigInt64Array([-1n]), new Uint8Array([7]).buffer],
  pattern: /a\/b/giu,
  url: new URL('https://example.com/a?b=c'),
  numbers: [NaN, Infinity, -Infinity],
  lookalikes: [{ $quorate: 1, value: DATE.toISOString() }, '{"$quorate":1.0,"value":1}'],
};
/** The whole values of the sample `typed`, and of the sample `encrypted`, which is stored under the codec. */
export const SAMPLES = {
  typed: [MIXED, DATE, 12n, Buffer.from(TEXT), ...MIXED.lookalikes],
  encrypted: [{ ...MIXED, SECRET }, SECRET, { plain: [SECRET, 1] }, null],
};

/** A value passes through an input, a step, the output, the progress, a child, and signals that have and have not been received. */
export function echoOf(shared, sample, copy) {
  const mirror = shared.workflow(`${sample} mirror`, async (_, value) => value);
  const echo = shared.workflow(`${sample} echo`, async (wf, value) => {
    const copied = await wf.step('copy', ({ emit }) => {
      emit(value);
      return copy(value);
    });
    wf.progress(value);
    const seen = [value, copied, await wf.receive('early'), await wf.child('child', mirror, value)];
    await wf.receive('go');
    return [...seen, await wf.receive('late')];
  });
  return { mirror, echo };
}

// --- Workflows

/** The items of the workflow `fanout`, each with the step that was running at the crash. */
export const ITEMS = { a: 'fetch', b: 'convert', c: 'store', d: undefined, e: 'convert' };
export const STAGES = ['fetch', 'convert', 'store'];

/**
 * Each input has the `id` of its run. `act(label, call)` does each step and compensation, whose label is that ID and the step's name.
 * `isBroken` is a fault that makes runs of `faulty` stuck.
 */
export function workflowsOf(shared, act, isBroken) {
  const define = (name, run, options) => [
    name,
    shared.workflow(
      name,
      (wf, input) => {
        const step = (name, options) => wf.step(name, (call) => act(`${input.id} ${name}`, call), options);
        return run(wf, input, step);
      },
      options,
    ),
  ];
  const undo = (id, name) => ({ compensate: (call) => act(`${id} undo ${name}`, call) });

  const flows = Object.fromEntries([
    define('parcels', async (wf, { item }) => [item, await wf.receive('delivered')]),
    define(
      'orders',
      async (wf, { id, waitMs = LONG_MS, sleepMs = 1, retryMs = 1, items = [] }, step) => {
        const reserved = await step('reserve', { retryDelayMs: () => retryMs, ...undo(id, 'reserve') });
        const payment = await wf.receive('payment', { timeoutMs: waitMs });
        if (!payment) throw new Error('not paid');
        const sent = await Promise.all(items.map((item) => wf.child(item, flows.parcels, { item })));
        await wf.sleep('rest', sleepMs);
        return [reserved, payment, sent, await step('close')];
      },
      { version: 2 },
    ),
    define('faulty', async (wf, _, step) => [await step('first'), await wf.sleep('rest', isBroken ? NaN : 1)][0]),

    // A failure of `charge` undoes `reserve`, which a redrive then repeats. It does not repeat `confirm`.
    define('charges', async (_, { id }, step) => [
      await step('reserve', undo(id, 'reserve')),
      await step('confirm'),
      await step('charge', { attemptsMax: 1 }),
    ]),

    // Restarts after each signal, and ends with the signal 0.
    define('counters', async (wf, { id, sum }, step) => {
      const stamp = [wf.now(), wf.random()];
      const began = await wf.step('stamp', () => stamp);
      const added = await wf.receive('add');
      return added === 0 ? [sum, `${began}` === `${stamp}`, await step('close')] : wf.restart({ id, sum: sum + added });
    }),

    // Holds the first request until it has a second one.
    define('auctions', async (wf) => {
      const first = await wf.request('bid');
      await wf.receive('go');
      const second = await wf.request('bid');
      await first.reply({ outbidBy: second.value });
      await second.reject(new Error('sold'));
      await wf.receive('end');
      return [first.value, second.value];
    }),

    define('imports', async (wf, _, step) => {
      const first = await step('first');
      wf.progress({ done: 1 });
      const second = await step('second');
      wf.progress({ done: 2 });
      return [first, second];
    }),

    // The limit allows one call until `windowMs` has passed. The permit is one for all runs.
    define('limited', (_, { windowMs }, step) =>
      step(
        'call',
        windowMs
          ? { rateLimit: shared.limit('provider', { max: 1, windowMs }) }
          : { concurrencyKey: 'tenant', concurrentMax: 1 },
      ),
    ),

    define('reviews', (wf, { id, waitMs }) =>
      wf.race([
        async (wf) => [await wf.step('ask', (call) => act(`${id} ask`, call)), await wf.receive('verdict')],
        wf.sleep('deadline', waitMs).then(() => 'expired'),
      ]),
    ),

    // Each wait races one receive, which is awaited several times. When all have lost, it takes no signal, and a new receive does.
    define('reminders', async (wf, { waitsMs }, step) => {
      const [payment, reminded] = [wf.receive('payment'), []];
      for (const ms of waitsMs) {
        const paid = await Promise.race([payment, wf.sleep('wait', ms)]);
        if (paid) return [reminded, 'in time', paid];
        reminded.push(await step('remind'));
      }
      return [reminded, 'late', await wf.receive('payment')];
    }),

    // The steps of all items have the same names, so only the order of their outcomes tells a replay which is whose.
    define('fanout', (wf, { id }) =>
      Promise.all(
        Object.keys(ITEMS).map(async (item) => {
          const results = [];
          for (const stage of STAGES)
            results.push(
              await wf.step(stage, async (call) => `${item} ${stage} ${await act(`${id} ${item} ${stage}`, call)}`),
            );
          return results;
        }),
      ),
    ),

    // These runs are spread over shards, where the backend has them.
    define('spread', async (wf, _, step) => [await step('open'), await wf.receive('go')], { shards: 4 }),
  ]);
  return flows;
}

/** A workflow that only schedules and SQL functions start. */
export const reportsOf = (shared, name) =>
  shared.workflow(
    name,
    async (wf, input) => (input?.waits ? [input, await wf.receive('part'), await wf.receive('part')] : input),
    { version: 3 },
  );

// --- Queues

/** The jobs of one `addMany()`: so many are completed, then so many are claimed together, and the rest wait. */
export const BULK = { completed: 50, claimed: 75, waiting: 60 };
export const SPREAD = { shards: 4, jobs: 24 };
