/** Inspects the stored runs, and then finishes them. */
import { all, codeOf, otherContent, same, sameAsRecorded } from '../support/checks.mjs';
import { RUNNER, TEXT } from '../support/values.mjs';
import { ITEMS, STAGES, workflowsOf } from './application.mjs';
import { numbers, reasonOf, withoutPolling } from './outcomes.mjs';

export async function workflows(shared, facts) {
  const { runs, keys, chunks } = facts.workflows;
  const called = [];
  const flows = workflowsOf(
    shared,
    (label, call) => {
      called.push({ label, ...call });
      if (label.startsWith('streaming ')) call.emit(`${label} after`);
      return 'after';
    },
    false,
  );
  const { parcels, orders, faulty, charges, counters, auctions, imports, limited, reviews, reminders, fanout, spread } =
    flows;

  // All is inspected before a worker starts.
  for (const [name, run] of runs)
    sameAsRecorded(`the run ${run.id}`, await flows[name].get(run.id), withoutPolling(run));
  sameAsRecorded('the output of a run', await all(imports.output('streaming', { follow: false })), chunks);
  for (const [name, flow] of Object.entries(flows))
    if (flow !== faulty) same(`mismatches of a replay of ${name}`, (await flow.replay()).mismatches, []);
  const finds = async (flow, filter, ids) =>
    same(
      `the runs with ${JSON.stringify(filter)}`,
      (await flow.find(filter)).runs.map(({ id }) => id),
      ids,
    );
  await finds(orders, { tag: 'tenant:a' }, ['waiting', 'failed', 'completed']);
  await finds(orders, { tag: TEXT }, ['completed']);
  await finds(orders, { tag: 'tenant:a', state: 'failed' }, ['failed']);
  await finds(orders, { key: 'ann' }, ['behind', 'waiting']);
  await finds(orders, { idPrefix: 'sleeping' }, ['sleeping long', 'sleeping']);
  await finds(counters, { tag: 'kept' }, ['restarted']);
  await finds(
    spread,
    { tag: 'all' },
    numbers(8)
      .map((n) => `spread ${n}`)
      .reverse(),
  );
  same(
    'a repeated start',
    [await orders.start('failed', { id: 'failed' }), await codeOf(orders.start('failed', {}))],
    [false, 'mismatch'],
  );
  await orders.signal('sleeping long', 'payment', 20, { dedupeKey: TEXT });
  same('a repeated signal', (await orders.get('sleeping long')).signals, []);

  for (const flow of Object.values(flows)) flow.work(RUNNER);
  await orders.signal('waiting', 'payment', 30);
  await orders.cancel('to be undone');
  await parcels.signal('orders/parent/desk', 'delivered', 'after');
  same(
    'two redrives',
    [
      await faulty.redrive('stuck'),
      await charges.redrive('declined').catch(() => charges.redrive('declined', { afterUndone: 'keep' })),
    ],
    [true, true],
  );
  // The run received the first of these signals before it restarted.
  for (const added of [2, 4, 0]) await counters.signal('restarted', 'add', added, { dedupeKey: `add ${added}` });
  await reviews.signal('answered', 'verdict', 'yes');
  for (const id of ['paying', 'dawdling', 'lost']) await reminders.signal(id, 'payment', 40);
  for (const n of numbers(8)) await spread.signal(`spread ${n}`, 'go', n);
  await auctions.signal('open', 'go');
  const replies = await Promise.all(
    [10, 20].map((bid) =>
      reasonOf(auctions.request('open', 'bid', 'repeated', { dedupeKey: `bid ${bid}`, ...otherContent(facts) })),
    ),
  );
  same('replies to open requests', replies, [{ outbidBy: 20 }, 'request-rejected']);
  await auctions.signal('open', 'end');

  const isLeft = (item, stage) => ITEMS[item] !== undefined && STAGES.indexOf(stage) >= STAGES.indexOf(ITEMS[item]);
  const ends = [
    [
      orders,
      {
        completed: ['before', 20, [['lamp', 'before']], 'before'],
        waiting: ['before', 30, [], 'after'],
        sleeping: ['before', 20, [], 'after'],
        parent: [
          'before',
          20,
          [
            ['lamp', 'before'],
            ['desk', 'after'],
          ],
          'after',
        ],
        failed: 'run-failed',
        'timing out': 'run-failed',
        ...Object.fromEntries(
          ['running', 'retrying', 'queued', 'behind'].map((id) => [id, ['after', 20, [], 'after']]),
        ),
        ...Object.fromEntries(
          ['cancelled', 'terminated', 'undoing', 'to be undone', 'overdue', 'overdue behind'].map((id) => [
            id,
            'run-cancelled',
          ]),
        ),
      },
    ],
    [faulty, { stuck: 'before' }],
    [charges, { declined: ['after', 'before', 'after'], redriven: ['before', 'before', 'after'] }],
    [counters, { restarted: [7, true, 'after'] }],
    [auctions, { open: [10, 20] }],
    [imports, { streaming: ['before', 'after'] }],
    [limited, { allowed: 'before', holder: 'after', 'no permit': 'after', 'over the limit': 'after' }],
    [reviews, { answered: ['before', 'yes'], expiring: 'expired' }],
    [
      reminders,
      {
        paying: [['before'], 'in time', 40],
        dawdling: [['before', 'after'], 'late', 40],
        lost: [['before'], 'late', 40],
      },
    ],
    [
      fanout,
      {
        half: Object.keys(ITEMS).map((item) =>
          STAGES.map((stage) => `${item} ${stage} ${isLeft(item, stage) ? 'after' : 'before'}`),
        ),
      },
    ],
    [spread, Object.fromEntries(numbers(8).map((n) => [`spread ${n}`, ['before', n]]))],
  ];
  await Promise.all(
    ends.flatMap(([flow, byId]) =>
      Object.entries(byId).map(async ([id, end]) =>
        same(`the end of the run ${id}`, await reasonOf(flow.result(id)), end),
      ),
    ),
  );
  for (const id of ['sleeping long', 'in time']) same(`the run ${id}`, (await orders.get(id)).state, 'waiting');

  same(
    'the steps that ran',
    called.map(({ label }) => label).sort(),
    [
      ...['running', 'retrying', 'queued', 'behind', 'declined'].map((id) => `${id} reserve`),
      ...['waiting', 'sleeping', 'parent', 'running', 'retrying', 'queued', 'behind', 'restarted'].map(
        (id) => `${id} close`,
      ),
      ...['timing out', 'to be undone', 'undoing', 'overdue'].map((id) => `${id} undo reserve`),
      ...['holder', 'no permit', 'over the limit'].map((id) => `${id} call`),
      'declined charge',
      'redriven charge',
      'streaming second',
      'dawdling remind',
      ...Object.keys(ITEMS).flatMap((item) =>
        STAGES.filter((stage) => isLeft(item, stage)).map((stage) => `half ${item} ${stage}`),
      ),
    ].sort(),
  );
  // A step that is repeated has the key that other services already know, unless it was compensated. The second reminder is a new step.
  for (const { label, key, undoes, result } of called) {
    if (label in keys)
      same(
        `whether the step ${label} has its earlier key`,
        key === keys[label],
        !['declined reserve', 'dawdling remind'].includes(label),
      );
    if (undoes) same(`what ${label} undoes`, [undoes, result], [keys[label.replace('undo ', '')], 'before']);
  }
  const more = await all(imports.output('streaming', { after: chunks.at(-1).position }));
  same(
    'further output',
    more.map(({ value, index, attempt }) => [value, index, attempt > chunks.at(-1).attempt]),
    [['streaming second after', 0, true]],
  );
  same('further progress', (await imports.get('streaming')).progress, { done: 2 });
  same(
    'a deleted run and its child',
    [await orders.delete('completed'), await parcels.get('orders/completed/lamp')],
    [true, undefined],
  );
  await finds(orders, { tag: 'tenant:a', state: 'completed' }, ['waiting']);
}
