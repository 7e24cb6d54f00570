/** The application that wrote the samples. It also has the features of that of e23f4470. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { MIXED } from '../e23f4470/application.mjs';
import { plain } from '../support/checks.mjs';
import { LONG_MS, TEXT } from '../support/values.mjs';

// --- Contexts

const store = new AsyncLocalStorage();
export const CONTEXTS = { context: () => store.getStore(), around: ({ context }, next) => store.run(context, next) };
/** Another coordinator of the application has a codec, so this one must declare that it has none. */
export const OPTIONS = { ...CONTEXTS, unencoded: true };
export const contextOf = (tenant) => ({ tenant, nested: { list: [TEXT, 1, null] } });
export const asTenant = (tenant, work) => store.run(contextOf(tenant), work);
export const currentContext = () => store.getStore();

// --- Values

const TEMPORALS = [
  Temporal.Instant.from('2024-02-29T12:00:00.123456789Z'),
  Temporal.Duration.from('-P1Y2M3W4DT5H6M7.000000008S'),
  // This time occurs twice, and only its offset tells which is meant.
  Temporal.ZonedDateTime.from('2024-10-27T02:30:00+01:00[Europe/Berlin]'),
  Temporal.PlainDate.from('2024-02-29[u-ca=hebrew]'),
  Temporal.PlainDateTime.from('2024-02-29T12:00:00.5'),
  Temporal.PlainTime.from('23:59:59.999999999'),
  Temporal.PlainYearMonth.from('2024-02'),
  Temporal.PlainMonthDay.from('02-29'),
];
/** The whole values of the sample `temporal`. The last is a string that only looks like one of them. */
export const TEMPORAL = [
  { all: TEMPORALS, map: new Map([[TEMPORALS[0], TEMPORALS[1]]]) },
  TEMPORALS[1],
  `${TEMPORALS[0]}`,
];
/** The content of the work with a chosen ID. A later release must compute the same fingerprints for it. */
export const CONTENTS = [{ b: 1, a: [TEXT, null, 0.1] }, MIXED, TEMPORAL[0]];

// --- Workflows

/**
 * `act(label, call)` does each step and compensation, as in the earlier application.
 * `hasPatch(id)` is false where a run has the code from before the patch.
 * The result of each run ends with its tenant.
 */
export function workflowsOf(shared, act, hasPatch) {
  const tracking = shared.stream('tracking');
  const define = (name, run, options) => [
    name,
    shared.workflow(
      name,
      async (wf, input) => {
        const step = (name, options) => wf.step(name, (call) => act(`${wf.id} ${name}`, call), options);
        const end = async (...results) => [...results, await wf.step('tenant', () => currentContext().tenant)];
        const scan = (name, type, timeoutMs) =>
          wf
            .waitFor(name, tracking, { key: wf.id, when: ({ body }) => body.type === type, timeoutMs })
            .then((event) => event?.body.n);
        return run({ wf, step, end, scan }, input);
      },
      options,
    ),
  ];
  const undo = (wf) => ({ compensate: (call) => act(`${wf.id} undo reserve`, call) });

  const flows = Object.fromEntries([
    // Calls with one name never get an event twice.
    define('shipments', async ({ scan, end }, { waitMs }) => {
      const first = await scan('scan', 'scanned', waitMs);
      return first === undefined ? end('timed out') : end(first, await scan('scan', 'scanned', LONG_MS));
    }),
    // The first two calls have got the same event. The others wait for different ones.
    define('customs', async ({ scan, end }) => {
      const both = await Promise.all([scan('left', 'scanned'), scan('right', 'scanned')]);
      return end(both, await Promise.all([scan('cleared', 'cleared'), scan('paid', 'paid')]));
    }),
    // Its event is appended while its step runs, so before the call.
    define('packing', async ({ step, scan, end }) => end(await step('pack'), await scan('scan', 'scanned'))),
    // Restarts after each event, and remembers which it has got.
    define('routes', async ({ wf, scan, end }, stops) => {
      const all = [...stops, await scan('scan', 'scanned')];
      return all.length < 4 ? wf.restart(all) : end(all);
    }),

    // Triggers start, signal and cancel these runs.
    define('fulfilment', async ({ wf, step, end }, total) =>
      end(total, await step('reserve', undo(wf)), await wf.receive('address')),
    ),

    // Signals with `startWith` start these runs. Each takes two items, and fails on the item 0.
    define('pairs', async ({ wf, end }, input) => {
      const first = await wf.receive('item');
      if (first === 0) throw new Error('no item');
      return end(input, first, await wf.receive('item'));
    }),

    // The steps wait in lines: for the one permit of their key, or for a limit of three calls in `windowMs`.
    define('lines', async ({ step, end }, { windowMs }) =>
      end(
        await step(
          'call',
          windowMs
            ? { rateLimit: shared.limit(`lines ${windowMs}`, { max: 3, windowMs }) }
            : { concurrencyKey: 'lines', concurrentMax: 1 },
        ),
      ),
    ),

    define('patches', async ({ wf, step, end }) => {
      const checked = hasPatch(wf.id) && wf.patched('fraud') ? await step('check') : 'not checked';
      return end(checked, await wf.receive('go'), hasPatch(wf.id) && wf.patched('audit'));
    }),

    // The function goes on after a failure of `optional`. A failure of `charge` fails the run, and undoes `reserve`.
    define('repairs', async ({ wf, step, end }) => {
      const optional = await step('optional', { attemptsMax: 1 }).catch(() => 'failed');
      return end(
        optional,
        await step('reserve', undo(wf)),
        await step('confirm'),
        await step('charge', { attemptsMax: 1 }),
      );
    }),
    define(
      'pauses',
      async ({ wf, step, end }) => end(await step('reserve', undo(wf)), await step('charge', { attemptsMax: 1 })),
      { whenFailed: 'stuck' },
    ),

    // The child has the context of its parent.
    define('parents', async ({ wf, end }) => end(await wf.child('child', flows.patches))),
  ]);
  return flows;
}

/** Starts the triggers of the stream `sales`. `note(group, event)` is called for each decision. Only new triggers need `from`. */
export function triggersOf(shared, fulfilment, note, from) {
  const [sales, options] = [shared.stream('sales'), { ttlMs: 6000, pollMs: 100, ...from }];
  const noted = (group, decide) => (event) => {
    note(group, event);
    return decide(event);
  };
  return [
    fulfilment.on(
      sales,
      noted(
        'fulfilment',
        ({ key, body: { type, value } }) =>
          ({
            paid: { start: key, input: value, tags: ['sold'] },
            addressed: { signal: key, name: 'address', value },
            refunded: { cancel: key },
          })[type],
      ),
      options,
    ),
    shared.queue('invoices').on(
      sales,
      noted('invoices', ({ key, body }) => (body.type === 'paid' ? { data: key, key: 'all' } : undefined)),
      options,
    ),
  ];
}

/** A run as JSON. Of an event that a call has got, only the fields that the manual shows are left. */
export const shownRun = ({ steps, ...run }) =>
  plain({
    ...run,
    steps: steps.map((step) =>
      step.event && step.result
        ? { ...step, result: ['id', 'key', 'body', 'position', 'time'].map((field) => step.result[field]) }
        : step,
    ),
  });

// --- Rate limits and queues

/** Limits that do not refill in 25 years, each with the amounts that have been used, by key. */
export const LIMITS = {
  window: [
    { max: 100, windowMs: LONG_MS },
    { '': 7, ann: 3, [TEXT]: 100 },
  ],
  'large window': [
    { max: 50_000, windowMs: LONG_MS },
    { '': 200, ann: 5 },
  ],
  bucket: [
    { burst: 100, perSecond: 100 / LONG_MS },
    { '': 11, ann: 13 },
  ],
};
export const THROTTLED = {
  queue: { queueRateLimit: { max: 3, windowMs: LONG_MS } },
  key: { keyRateLimit: { max: 2, windowMs: LONG_MS } },
};

/** A later call may put this job off by one minute at most. */
export const CAPPED = { dedupeKey: 'capped', delayMs: LONG_MS, debounce: { waitMaxMs: LONG_MS + 60_000 } };

/** The statistics of the queue, the workflow and the stream `measured`, as far as they do not depend on the grouping of errors. */
export async function statisticsOf(shared, period) {
  const figures = ({ name, added, completed, retried, failed, wait, run }) => ({
    name,
    added,
    completed,
    retried,
    failed,
    waits: wait?.count,
    runs: run?.count,
  });
  const all = await Promise.all(
    [shared.queue('measured'), shared.admin.workflow('measured'), shared.stream('measured')].map((each) =>
      each.stats(period),
    ),
  );
  return plain(
    all.map(({ total, points, errors, parts }) => ({
      total: figures(total),
      points: points
        .filter((point) => point.added + point.completed + point.retried + point.failed > 0)
        .map((point) => ({ at: point.at, ...figures(point) })),
      parts: parts?.map(figures).sort((a, b) => a.name.localeCompare(b.name)),
      errors: errors.reduce((sum, { count }) => sum + count, 0),
    })),
  );
}
