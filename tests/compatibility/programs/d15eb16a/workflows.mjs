/** Inspects the runs and triggers, and then finishes their work. */
import { setTimeout as sleep } from 'node:timers/promises';
import { drained, numbers, reasonOf, withoutPolling } from '../e23f4470/outcomes.mjs';
import { all, same, sameAsRecorded, until } from '../support/checks.mjs';
import { RUNNER, WORKER } from '../support/values.mjs';
import { asTenant, contextOf, currentContext, shownRun, triggersOf, workflowsOf } from './application.mjs';

export async function runs(shared, facts) {
  const { shown, keys, chunks, streams } = facts.runs;
  const called = [];
  let [inLine, mostInLine] = [0, 0];
  const flows = workflowsOf(
    shared,
    async (label, call) => {
      called.push({ label, ...call, context: currentContext() });
      if (/^line (holder|permit)/.test(label)) {
        mostInLine = Math.max(mostInLine, ++inLine);
        await sleep(100);
        inLine--;
      }
      return 'after';
    },
    () => true,
  );
  const { shipments, customs, packing, routes, fulfilment, pairs, lines, patches, repairs, pauses, parents } = flows;

  // All is inspected before a worker starts.
  for (const [name, run] of shown) {
    // A parent becomes due after a day, to look for its child's result.
    if (name === 'parents') delete run.state;
    sameAsRecorded(`the run ${run.id}`, shownRun(await flows[name].get(run.id)), withoutPolling(run));
  }
  sameAsRecorded('the output of a redriven run', await all(repairs.output('repair kept', { follow: false })), chunks);
  for (const [name, [events, groups]] of Object.entries(streams)) {
    sameAsRecorded(`the events of ${name}`, await all(shared.stream(name).read()), events);
    sameAsRecorded(`the groups of ${name}`, await shared.stream(name).groups(), groups);
  }
  for (const [name, flow] of Object.entries(flows))
    if (flow !== pauses) same(`mismatches of a replay of ${name}`, (await flow.replay()).mismatches, []);
  same('the runs that a trigger has tagged', (await fulfilment.find({ tag: 'sold' })).runs.map(({ id }) => id).sort(), [
    'sale 1',
    'sale 2',
    'sale 3',
    'sale 4',
  ]);

  for (const flow of Object.values(flows)) flow.work(RUNNER);
  await shared.queue('workflow/shipments').resume();
  const events = [
    ['fresh', 1],
    ...['fresh', 'half', 'notified', 'unseen', 'in time'].map((key) => [key, 2]),
    ['too late', 1],
    ['customs', 2, 'paid'],
    ['customs', 3, 'cleared'],
    ['route', 3],
    ['route', 4],
  ];
  await shared.stream('tracking').append(events.map(([key, n, type = 'scanned']) => ({ key, body: { type, n } })));

  const [decided, invoices] = [{ fulfilment: new Set(), invoices: new Set() }, []];
  triggersOf(shared, fulfilment, (group, { position }) => decided[group].add(position));
  shared.queue('invoices').work(({ data }) => void invoices.push([data, currentContext()]), WORKER);
  await shared.stream('sales').append([{ key: 'sale 4', body: { type: 'addressed', value: 'Kyiv' } }]);

  // The first signal of each run is a repeat. That of `replaced` was received by the run before.
  const item = (id, n) =>
    asTenant('now', () => pairs.signal(id, 'item', n, { startWith: `with ${n}`, dedupeKey: `item ${n}` }));
  for (const [id, ...items] of [
    ['begun', 1, 2],
    ['replaced', 2, 4],
    ['backlog', 3, 4],
  ])
    for (const n of items) await item(id, n);
  for (const id of ['unpatched', 'patched', 'parents/parent/child']) await patches.signal(id, 'go');
  same('the redrive of a paused run', await pauses.redrive('paused'), true);
  await until('the second run of backlog', async () => (await pairs.get('backlog')).result?.[2] === 4);

  // The tenant of a run is its ID, unless a trigger or a signal has started it.
  const own = (byId) => Object.fromEntries(Object.entries(byId).map(([id, end]) => [id, [...end, id]]));
  const inLines = (name, from, to, result) =>
    Object.fromEntries(
      numbers(to)
        .slice(from)
        .map((n) => [`line ${name} ${n}`, [result]]),
    );
  const ends = [
    [
      shipments,
      own({
        ...Object.fromEntries(['fresh', 'half', 'notified', 'unseen', 'in time'].map((id) => [id, [1, 2]])),
        'too late': ['timed out'],
      }),
    ],
    [
      customs,
      own({
        customs: [
          [1, 1],
          [3, 2],
        ],
      }),
    ],
    [packing, own({ packing: ['after', 1] })],
    [routes, own({ route: [[1, 2, 3, 4]] })],
    [
      fulfilment,
      {
        'sale 1': [10, 'before', 'Oslo', 'sale 1 paid'],
        'sale 2': [20, 'before', 'Lima', 'sale 2 paid'],
        'sale 3': 'run-cancelled',
        'sale 4': [40, 'before', 'Kyiv', 'sale 4 paid'],
      },
    ],
    [
      pairs,
      {
        begun: ['with 1', 1, 2, 'begun 1'],
        replaced: ['with 3', 3, 4, 'replaced 3'],
        backlog: ['with 3', 3, 4, 'backlog 3'],
        refused: 'run-failed',
      },
    ],
    [
      lines,
      own({
        'line holder': ['after'],
        ...inLines('permit', 0, 3, 'after'),
        ...inLines('soon', 0, 3, 'before'),
        ...inLines('soon', 3, 6, 'after'),
        ...inLines('long', 0, 3, 'before'),
      }),
    ],
    [patches, own({ unpatched: ['not checked', true, true], patched: ['before', true, true] })],
    [parents, own({ parent: [['before', true, true, 'parent']] })],
    [
      repairs,
      own({
        'repair kept': ['failed', 'after', 'before', 'after'],
        'repair repeated': ['failed', 'after', 'after', 'after'],
        'repair all': ['after', 'after', 'before', 'after'],
        'repair rewound': ['failed', 'before', 'after', 'after'],
      }),
    ],
    [pauses, own({ paused: ['before', 'after'] })],
  ];
  await until('the triggers', async () => (await shared.stream('sales').groups()).every(({ lag }) => lag === 0));
  ends.push([fulfilment, { 'sale 5': [50, 'after', 'Rome', 'sale 5 paid'] }]);
  await Promise.all(
    ends.flatMap(([flow, byId]) =>
      Object.entries(byId).map(async ([id, end]) =>
        same(`the end of the run ${id}`, await reasonOf(flow.result(id)), end),
      ),
    ),
  );
  same('the run whose limit is used up', (await lines.get('line long 3')).finishedAt, undefined);
  same('steps with one permit at a time', mostInLine, 1);

  await until('the invoices', () => invoices.length >= 5).then(() => drained(shared.queue('invoices')));
  same(
    'the jobs of a trigger',
    invoices.sort(([a], [b]) => a.localeCompare(b)),
    [1, 2, 3, 4, 5].map((n) => [`sale ${n}`, contextOf(`sale ${n} paid`)]),
  );
  for (const [group, positions] of Object.entries(decided))
    same(
      `the events that the trigger ${group} had left`,
      [...positions].sort((a, b) => a - b),
      [7, 8, 9, 10, 11],
    );

  // A step that runs again has its earlier key if it had failed or was interrupted, and a new one if it had succeeded.
  const withEarlierKey = [
    'packing pack',
    'line holder call',
    'paused charge',
    'repair all optional',
    ...['kept', 'repeated', 'all'].map((name) => `repair ${name} charge`),
  ];
  same(
    'the steps that ran',
    called.map(({ label }) => label).sort(),
    [
      ...withEarlierKey,
      ...['kept', 'repeated', 'all'].map((name) => `repair ${name} reserve`),
      'repair repeated confirm',
      'repair rewound confirm',
      'repair rewound charge',
      ...[0, 1, 2].flatMap((n) => [`line permit ${n} call`, `line soon ${n + 3} call`]),
      'sale 3 undo reserve',
      'sale 5 reserve',
    ].sort(),
  );
  for (const { label, key, undoes, context } of called) {
    if (label in keys)
      same(`whether the step ${label} has its earlier key`, key === keys[label], withEarlierKey.includes(label));
    if (undoes)
      same(
        `what ${label} undoes, and its context`,
        [undoes, context],
        [keys['sale 3 reserve'], contextOf('sale 3 paid')],
      );
  }
}
