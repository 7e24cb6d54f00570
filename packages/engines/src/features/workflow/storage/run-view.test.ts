import { expect, test } from 'vitest';
import type { Context } from '../../../runtime/context.ts';
import { Values } from '../../../runtime/values/values.ts';
import type { RunPayload } from './format/run.ts';
import { RunView } from './run-view.ts';

type Lists = Partial<Record<'journal' | 'inbox', readonly (readonly object[])[]>>;

function viewOf(lists: Lists, fields: Partial<RunPayload> = {}): RunView {
  const source = {
    context: { values: new Values(undefined) } as Context<unknown>,
    workflow: 'orders',
    async *records(_: string, list: keyof Lists, first: number = 0) {
      for (const items of lists[list]?.slice(first) ?? []) yield JSON.stringify(items);
    },
  };
  return new RunView(source, 'job', { format: 3, id: '7', version: 1, ...fields });
}

const cancel = { kind: 'cancel', id: 'cancel', actionId: 'a', atMs: 0 };
const signal = (id: string): object => ({ kind: 'signal', id, name: 'paid', value: id, atMs: 0 });

test('a view skips the records of earlier generations, and counts messages from there', async () => {
  const restart = { id: 'r', epoch: 1, count: 1, journal: 1, inbox: 1, keyed: '', unkeyed: '' };
  const starting = (workflow: string): object => ({ kind: 'starting', child: { workflow, id: '1' }, atMs: 0 });
  const journal = [[starting('old')], [starting('new')]];
  const run = viewOf({ journal, inbox: [[cancel], [signal('a'), signal('b')]] }, { restart });
  expect({
    children: [...(await run.childWorkflows())],
    isCancelled: await run.isCancelled(),
    count: await run.countMessages(),
    second: (await run.messagesAt(new Set([1]))).get(1)?.id,
  }).toEqual({ children: ['new'], isCancelled: false, count: 2, second: 'b' });
  expect(await run.finalSignals()).toMatchObject({ journal: 2, inbox: 2, unread: [{ id: 'a' }, { id: 'b' }] });
});

test('a cancellation from before a redrive no longer counts, but its trigger still recognises it', async () => {
  const redrive = { epoch: 1, messages: 2 };
  const before = viewOf({ inbox: [[signal('a'), cancel]] }, { redrive });
  const after = viewOf({ inbox: [[signal('a'), signal('b')], [cancel]] }, { redrive });
  expect({
    before: await before.isCancelled(),
    after: await after.isCancelled(),
    isRecognised: await before.hasCancellationBy('a'),
  }).toEqual({ before: false, after: true, isRecognised: true });
});

test('a child is open from its announcement until its outcome', async () => {
  const child = (name: string): object => ({ workflow: 'items', id: `orders/7/${name}` });
  const entry = (kind: string, name: string): object => ({ kind, call: { type: 'child', name }, workflow: 'items' });
  const announced = ['a', 'b', 'c'].map((name) => ({ kind: 'starting', child: child(name) }));
  const run = viewOf({ journal: [announced, [entry('waiting', 'a'), entry('waiting', 'b')], [entry('done', 'a')]] });
  expect((await run.openWork()).children).toEqual([
    { ...child('b'), isStarting: false },
    { ...child('c'), isStarting: true },
  ]);
});
