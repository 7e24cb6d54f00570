/** The rows of queues, schedules, streams and outboxes. */
import type { Coordinator, StreamConsumer } from '@quorate/engines';
import {
  type Cell,
  carriedBy,
  ENDS,
  each,
  inContract,
  LOCAL,
  type Row,
  type Rows,
  testedIn,
  wrapped,
} from './cells.fixture.ts';
import { OUTBOX, PAUSED_QUEUE, QUEUE, STREAM, YEARLY } from './scenes.fixture.ts';
import { promisesOnce, reads, stores, writes, writesAll } from './storage-checks.fixture.ts';
import {
  debounces,
  holdsKeyUntil,
  inBatches,
  oneHandler,
  outlastsCodec,
  refusesInternalName,
  singly,
  skipsDeadLetters,
} from './work-checks.fixture.ts';

const CONFORMANCE = 'packages/engines/src/conformance';
export const SMALL_HEAP = testedIn('tests/backends/sqlite/small-heap.long.test.ts', 'pending calls stay within a heap');
const DEBOUNCE = { dedupeKey: 'product', debounce: true };

/** The row of a method that runs the application's handler in the background. */
export const handles = (feature: string, carrier: string, cells: Partial<Row> = {}): Row => ({
  ...LOCAL,
  declarations: [inContract(feature, 'conflicts'), inContract(feature, 'hotReload')],
  values: carriedBy(carrier),
  callbacks: [...wrapped(feature), inContract(feature, 'context'), outlastsCodec(carrier)],
  outcomes: inContract(feature, 'outcomes'),
  memory: 'It holds only the work that it has claimed, which its options limit.',
  ...cells,
});

const inTriggerCases = (title: string) => testedIn(`${CONFORMANCE}/streams/triggers.ts`, title);

/** The row of an `on()`, whose function runs as the handler of a consumer group. */
export const triggers = (
  on: (shared: Coordinator, name: string, decide: () => void, options?: object) => StreamConsumer,
): Row =>
  handles('streams', 'events', {
    arguments: { call: (options, { shared }) => on(shared, 'triggered', () => {}, options) },
    identity: inTriggerCases('a repeated delivery changes nothing'),
    order: inTriggerCases('the events of a key take effect in order'),
    declarations: oneHandler('workflows', on),
  });

const KEPT_IN_MEMORY = 'It changes the running attempt, which the worker then stores.';
const OF_ATTEMPT: Row = { ...LOCAL, outcomes: KEPT_IN_MEMORY };
const RESULT = { mayBeUndefined: { result: 'A job may have no result.' } };
export const IN_TRANSACTION: Cell =
  "It takes effect if the application's transaction commits, which the driver reports.";

const QUEUES: Rows = {
  'Queue.add': {
    ...stores(QUEUE, carriedBy('job payloads'), (queue, value) => queue.add(value)),
    identity: promisesOnce(QUEUE, (queue, data, options) => queue.add(data, { id: 'order', ...options })),
    order: debounces((queue, data) => queue.add(data, DEBOUNCE)),
    memory: SMALL_HEAP,
  },
  'Queue.addMany': {
    ...stores(QUEUE, carriedBy('job payloads'), (queue, data) => queue.addMany([{ data }, { data: 1 }])),
    identity: promisesOnce(QUEUE, (queue, data, options) => queue.addMany([{ id: 'order', data, ...options }])),
    order: debounces((queue, data) => queue.addMany([{ data, ...DEBOUNCE }])),
    memory: SMALL_HEAP,
  },
  'Queue.work': handles('queues', 'job payloads', {
    order: [holdsKeyUntil((queue) => queue.redrive('a1'), ['a1', 'a2']), skipsDeadLetters(singly)],
    namespaces: refusesInternalName((shared) => shared.queue('workflow/orders').work(() => {}), 'queues'),
  }),
  'Queue.workBatches': handles('queues', 'job payloads', {
    order: [holdsKeyUntil((queue) => queue.redrive('a1'), ['a1', 'a2'], inBatches), skipsDeadLetters(inBatches)],
    namespaces: refusesInternalName((shared) => shared.queue('workflow/orders').workBatches(() => {}), 'queues'),
    declarations: oneHandler('queues', (shared, name, handler) => shared.queue(name).workBatches(handler)),
  }),
  'Queue.on': triggers((shared, name, decide, options) => shared.queue(name).on(shared.stream(name), decide, options)),
  'Queue.get': reads(QUEUE, (queue) => queue.get('waiting')),
  'Queue.result': { ...reads(QUEUE, (queue) => queue.result('done')), values: carriedBy('job results') },
  'Queue.list': {
    ...reads(QUEUE, (queue) => queue.list('dead', { finishedSince: new Date(0) })),
    order: holdsKeyUntil(async () => {}, []),
  },
  'Queue.counts': reads(QUEUE, (queue) => queue.counts()),
  'Queue.workers': reads(QUEUE, (queue) => queue.workers()),
  'Queue.stats': reads(QUEUE, (queue) => queue.stats()),
  'Queue.cancel': writes(QUEUE, (queue) => queue.cancel('waiting')),
  'Queue.cancelAll': writesAll(QUEUE, (queue) => queue.cancelAll()),
  'Queue.update': writes(QUEUE, (queue) => queue.update('waiting', { priority: 5 })),
  'Queue.runNow': writes(QUEUE, (queue) => queue.runNow('delayed')),
  'Queue.delete': {
    ...writes(QUEUE, (queue) => queue.delete('waiting')),
    order: holdsKeyUntil((queue) => queue.delete('a1'), ['a2']),
  },
  'Queue.deleteAll': writesAll(QUEUE, (queue) => queue.deleteAll()),
  'Queue.redrive': {
    ...writes(QUEUE, (queue) => queue.redrive('dead')),
    order: holdsKeyUntil((queue) => queue.redrive('b1'), ['b1', 'b2']),
  },
  'Queue.redriveAll': {
    ...writesAll(QUEUE, (queue) => queue.redriveAll()),
    order: holdsKeyUntil((queue) => queue.redriveAll({ key: 'a' }), ['a1', 'a2']),
  },
  'Queue.purge': {
    ...writesAll(QUEUE, (queue) => queue.purge('dead')),
    order: holdsKeyUntil(async (queue) => [await queue.cancel('b2'), await queue.purge('dead')], ['a2']),
  },
  'Queue.pause': writes(QUEUE, (queue) => queue.pause()),
  'Queue.resume': writes(PAUSED_QUEUE, (queue) => queue.resume()),
  ...each('QueueWorker', 'stop stopWhenEmpty', ENDS),
  'QueueJob.progress': { ...OF_ATTEMPT, values: carriedBy('job results') },
  'QueueJob.log': { ...OF_ATTEMPT, values: carriedBy('job results') },
  'QueueJob.postpone': OF_ATTEMPT,
  'QueueJob.transaction': {
    ...LOCAL,
    values: carriedBy('job results'),
    outcomes: testedIn(
      'tests/backends/sqlite/transactions.test.ts',
      'a callback that is asynchronous, or ends its transaction, is refused',
    ),
  },
  'QueueJob.complete': { ...LOCAL, arguments: RESULT, values: carriedBy('job results'), outcomes: IN_TRANSACTION },
  ...each('QueueBatchJob', 'postpone fail', OF_ATTEMPT),
  'QueueBatchJob.succeed': { ...OF_ATTEMPT, arguments: RESULT, values: carriedBy('job results') },
};

const SCHEDULES: Rows = {
  'Schedules.put': stores(QUEUE, carriedBy('inputs of schedules'), ({ schedules }, input) =>
    schedules.put('new', { ...YEARLY, input }),
  ),
  'Schedules.get': reads(QUEUE, ({ schedules }) => schedules.get('yearly')),
  'Schedules.list': reads(QUEUE, ({ schedules }) => schedules.list()),
  'Schedules.pause': writes(QUEUE, ({ schedules }) => schedules.pause('yearly')),
  'Schedules.resume': writes(QUEUE, ({ schedules }) => schedules.resume('paused')),
  'Schedules.runNow': writes(QUEUE, ({ schedules }) => schedules.runNow('yearly')),
  'Schedules.delete': writes(QUEUE, ({ schedules }) => schedules.delete('yearly')),
};

const STREAM_ORDER = testedIn(
  `${CONFORMANCE}/streams/stream-life-cycle.ts`,
  'a blocked event is shown, and skipped only while it blocks',
);

const STREAMS: Rows = {
  'Stream.append': {
    ...stores(STREAM, carriedBy('events'), (stream, body) => stream.append([{ key: 'a', body }])),
    identity: promisesOnce(STREAM, (stream, body, options) =>
      stream.append([{ id: 'order', key: 'a', body }], options),
    ),
    memory: SMALL_HEAP,
  },
  'Stream.consume': handles('streams', 'events', { order: STREAM_ORDER }),
  'Stream.consumeBatches': handles('streams', 'events', {
    order: STREAM_ORDER,
    declarations: oneHandler('streams', (shared, name, handler) => shared.stream(name).consumeBatches('all', handler)),
  }),
  'Stream.read': reads(STREAM, (stream) => Array.fromAsync(stream.read())),
  'Stream.browse': reads(STREAM, (stream) => stream.browse()),
  'Stream.groups': reads(STREAM, (stream) => stream.groups()),
  'Stream.stats': reads(STREAM, (stream) => stream.stats()),
  'Stream.status': reads(STREAM, (stream) => stream.status()),
  'Stream.blocked': reads(STREAM, (stream) => stream.blocked('blocked')),
  'Stream.seekPlan': reads(STREAM, (stream) => stream.seekPlan('paused', 'earliest')),
  'Stream.seek': writes(STREAM, (stream) => stream.seek('paused', 'earliest')),
  'Stream.redrive': { ...writesAll(STREAM, (stream) => stream.redrive('blocked')), order: STREAM_ORDER },
  'Stream.skip': { ...writesAll(STREAM, (stream) => stream.skip('blocked')), order: STREAM_ORDER },
  'Stream.pause': writes(STREAM, (stream) => stream.pause('blocked')),
  'Stream.resume': writes(STREAM, (stream) => stream.resume('paused')),
  'Stream.removeGroup': writes(STREAM, (stream) => stream.removeGroup('paused')),
  'Stream.delete': writes(STREAM, (stream) => stream.delete()),
  'Stream.deadLetters': {
    ...LOCAL,
    namespaces: refusesInternalName(
      (shared) => shared.stream('orders/dead/all').append([{ key: 'k', body: 1 }]),
      'streams',
    ),
  },
  ...each('StreamConsumer', 'stop stopWhenCaughtUp', ENDS),
  ...each('StreamBatch', 'transaction complete', { ...LOCAL, outcomes: IN_TRANSACTION }),
};

const OUTBOX_ORDER = testedIn(`${CONFORMANCE}/transactions/outboxes.ts`, 'a dead letter blocks only its own key');

const OUTBOXES: Rows = {
  'Outbox.send': {
    ...LOCAL,
    arguments: { call: (options: object, { outbox }) => outbox.send(undefined, { key: 'k', body: 1, ...options }) },
    values: carriedBy('outbox messages'),
    outcomes: IN_TRANSACTION,
  },
  'Outbox.relay': handles('outboxes', 'outbox messages', { order: OUTBOX_ORDER }),
  'Outbox.deadLetters': { ...reads(OUTBOX, (outbox) => outbox.deadLetters()), order: OUTBOX_ORDER },
  'Outbox.redrive': { ...writes(OUTBOX, (outbox) => outbox.redrive('k')), order: OUTBOX_ORDER },
  'Outbox.drop': { ...writes(OUTBOX, (outbox) => outbox.drop('k')), order: OUTBOX_ORDER },
  'Admin.redriveDeadLetters': {
    ...writes(OUTBOX, (_, { admin }, name) => admin.redriveDeadLetters(name, 'k')),
    order: OUTBOX_ORDER,
  },
  'Admin.dropDeadLetters': {
    ...writes(OUTBOX, (_, { admin }, name) => admin.dropDeadLetters(name, 'k')),
    order: OUTBOX_ORDER,
  },
};

export const QUEUE_ROWS: Rows = { ...QUEUES, ...SCHEDULES, ...STREAMS, ...OUTBOXES };
