import { expect, test } from 'vitest';
import { SeededRandom } from '../testing/random.fixture.ts';
import type { WorkflowEffect, WorkflowProgress } from './effects.ts';
import type { WorkflowCall, WorkflowCallEntry, WorkflowCallId, WorkflowEntry, WorkflowMessage } from './journal.ts';
import { WorkflowReplay } from './replay.ts';

const step = (name: string, compensates = false): WorkflowCall => ({ type: 'step', name, compensates });
const done = (call: WorkflowCallId, value?: unknown): WorkflowCallEntry => ({ kind: 'done', call, value, atMs: 0 });
const signal = (id: string, name: string): WorkflowMessage => ({ kind: 'signal', id, name, value: id, atMs: 0 });
const CANCEL: WorkflowMessage = { kind: 'cancel', id: 'cancel', error: 'cancelled', atMs: 0 };

/** A kernel whose entries become durable immediately. */
class Run {
  readonly kernel = new WorkflowReplay();
  readonly journal: WorkflowEntry[] = [];
  progress: WorkflowProgress | undefined;

  constructor(journal: readonly WorkflowEntry[] = []) {
    this.append(...journal);
  }

  append(...entries: WorkflowEntry[]): void {
    this.journal.push(...entries);
    this.kernel.recorded(entries);
  }

  /** Returns the effects other than `record`, until the function would have to react or nothing is left to do. */
  advance(nowMs = 0): WorkflowEffect[] {
    for (;;) {
      this.progress = this.kernel.next(nowMs);
      if (this.progress.kind !== 'effects') return [];
      for (const effect of this.progress.effects) if (effect.kind === 'record') this.append(effect.entry);
      const others = this.progress.effects.filter(({ kind }) => kind !== 'record');
      if (others.length > 0) return others;
    }
  }

  rest(nowMs = 0): WorkflowProgress {
    expect(this.advance(nowMs)).toEqual([]);
    return this.progress!;
  }
}

test('a step is delivered only after its entry is durable', () => {
  const run = new Run();
  const call = run.kernel.call(step('a'));
  expect(run.advance()).toEqual([{ kind: 'run', call, attempt: 1, deferredMs: 0 }]);
  expect(run.rest().kind).toBe('busy');
  run.append(done(call, 7));
  expect(run.advance()).toMatchObject([{ kind: 'deliver', call, outcome: { value: 7 } }]);
  run.kernel.ended({ kind: 'done', value: 8 });
  expect(run.rest()).toEqual({ kind: 'finished', outcome: { kind: 'done', value: 8 }, isCancelled: false });
});

test('outcomes are delivered one at a time in the order of the journal, before any step starts', () => {
  const run = new Run([done({ type: 'step', name: 'b' }), done({ type: 'step', name: 'a' })]);
  for (const name of 'abc') run.kernel.call(step(name));
  const effects = [run.advance(), run.advance(), run.advance()];
  expect(effects).toMatchObject([
    [{ kind: 'deliver', call: { name: 'b' } }],
    [{ kind: 'deliver', call: { name: 'a' } }],
    [{ kind: 'run', call: { name: 'c' } }],
  ]);
});

test('calls with one name are told apart by their occurrence', () => {
  const { kernel } = new Run();
  expect([kernel.call(step('a')), kernel.call({ type: 'sleep', name: 'a', waitMs: 1 })]).toEqual([
    { type: 'step', name: 'a' },
    { type: 'sleep', name: 'a', occurrence: 1 },
  ]);
});

test.each([
  ['is at step "b"', (kernel: WorkflowReplay) => kernel.call(step('b'))],
  ['is at receive "a"', (kernel: WorkflowReplay) => kernel.call({ type: 'receive', name: 'a' })],
  ['has returned', (kernel: WorkflowReplay) => kernel.ended({ kind: 'done' })],
  ['has thrown', (kernel: WorkflowReplay) => kernel.ended({ kind: 'failed', error: 'x' })],
  ['awaits something that is not a workflow call', () => {}],
])('an entry without a call stops a function that %s', (code, act) => {
  const run = new Run([done({ type: 'step', name: 'a' })]);
  act(run.kernel);
  const why = `the journal does not match the code: entry 1 is step "a", but the function ${code}`;
  expect(run.rest()).toMatchObject({ kind: 'stuck', why });
  expect(run.journal).toHaveLength(1);
});

test('an entry of a later release stops the run', () => {
  expect(new Run([{ kind: 'forked' } as never]).rest()).toMatchObject({
    kind: 'stuck',
    why: expect.stringContaining('unknown kind'),
  });
});

test('a run that has begun to compensate cannot go forward again', () => {
  const run = new Run([{ kind: 'aborted', error: 'x', atMs: 0 }]);
  run.kernel.call(step('a'));
  expect(run.rest().kind).toBe('stuck');
});

test('a sleep keeps its first deadline, and ends only on an inbox that was read after it', () => {
  const first = new Run();
  first.kernel.call({ type: 'sleep', name: 's', waitMs: 100 });
  expect(first.rest(5)).toEqual({ kind: 'waiting', untilMs: 105 });
  const second = new Run(first.journal);
  second.kernel.call({ type: 'sleep', name: 's', waitMs: 100 });
  second.kernel.received([], 104);
  expect(second.rest(200)).toEqual({ kind: 'waiting', untilMs: 105 });
  second.kernel.received([], 105);
  expect(second.advance(200)).toMatchObject([{ kind: 'deliver' }]);
});

test('a message wins against a timeout that has not been recorded, and never against one that has', () => {
  const receive: WorkflowCall = { type: 'receive', name: 'r', waitMs: 10 };
  const timedOut = new Run();
  timedOut.kernel.call(receive);
  timedOut.rest();
  const late = new Run(timedOut.journal);
  late.kernel.call(receive);
  late.kernel.received([signal('m', 'r')], 50);
  expect(late.advance(50)).toMatchObject([{ outcome: { value: 'm' } }]);

  timedOut.kernel.received([], 10);
  timedOut.advance(10);
  const replayed = new Run(timedOut.journal);
  replayed.kernel.received([signal('m', 'r')], 50);
  replayed.kernel.call(receive);
  expect(replayed.advance(50)).toEqual([expect.objectContaining({ outcome: timedOut.journal[1] })]);
  replayed.kernel.call(receive);
  expect(replayed.advance(50)).toMatchObject([{ outcome: { value: 'm' } }]);
});

test('a message that was sent after an overdue timeout is kept for the next receive', () => {
  const run = new Run();
  run.kernel.call({ type: 'receive', name: 'r', waitMs: 10 });
  run.rest();
  run.kernel.received([{ ...signal('m', 'r'), atMs: 11 }], 50);
  run.advance(50);
  expect(run.journal.at(-1)).toEqual({ kind: 'done', call: { type: 'receive', name: 'r' }, atMs: 50 });
  run.kernel.call({ type: 'receive', name: 'r', waitMs: 0 });
  expect(run.advance(50)).toMatchObject([{ outcome: { value: 'm' } }]);
});

test('each message is received once and in order, across repeats and activations', () => {
  const inbox = [signal('1', 'r'), signal('x', 'other'), signal('1', 'r'), signal('2', 'r'), signal('3', 'r')];
  let journal: WorkflowEntry[] = [];
  for (let count = 1; count <= 3; count++) {
    const run = new Run(journal);
    run.kernel.received(inbox, 0);
    const values = Array.from({ length: count }, () => {
      run.kernel.call({ type: 'receive', name: 'r' });
      return run.advance()[0];
    });
    expect(values).toMatchObject(['1', '2', '3'].slice(0, count).map((value) => ({ outcome: { value } })));
    journal = run.journal;
  }
});

test('a failed attempt is repeated after its delay, with the next number', () => {
  const call = { type: 'step', name: 'a' } as const;
  const run = new Run([{ kind: 'retry', call, error: 'x', untilMs: 10, atMs: 0 }]);
  run.kernel.call(step('a'));
  expect(run.rest()).toEqual({ kind: 'waiting', untilMs: 10 });
  run.kernel.received([], 10);
  expect(run.advance(10)).toEqual([{ kind: 'run', call, attempt: 2, deferredMs: 0 }]);
});

test('an attempt that does not count keeps its number, and adds to the time waited', () => {
  const call = { type: 'step', name: 'a' } as const;
  const run = new Run([{ kind: 'retry', call, error: 'x', untilMs: 10, atMs: 3, isDeferred: true }]);
  run.kernel.call(step('a'));
  run.kernel.received([], 10);
  expect(run.advance(10)).toEqual([{ kind: 'run', call, attempt: 1, deferredMs: 7 }]);
});

test('messages, timers and attempts are recorded in the order of their times', () => {
  const run = new Run();
  const call = run.kernel.call(step('attempt'));
  run.kernel.call({ type: 'sleep', name: 'timer', waitMs: 20 });
  for (const name of ['late', 'early', 'committed']) run.kernel.call({ type: 'receive', name });
  run.advance();
  run.kernel.attempted({ ...done(call), atMs: 30 });
  expect(run.rest(50)).toEqual({ kind: 'busy', untilMs: 20 });
  const committed = { ...signal('3', 'committed'), atMs: 5, isTransactional: true };
  run.kernel.received([{ ...signal('1', 'early'), atMs: 10 }, { ...signal('2', 'late'), atMs: 40 }, committed], 50);
  const order = ['committed', 'early', 'timer', 'attempt', 'late'];
  expect(order.map(() => run.advance(50)[0])).toMatchObject(order.map((name) => ({ call: { name } })));
});

test('the clock of a sender does not reorder signals', () => {
  const run = new Run();
  run.kernel.received([{ ...signal('1', 'r'), atMs: 9 }, signal('2', 'r')], 10);
  run.kernel.call({ type: 'receive', name: 'r' });
  expect(run.advance()).toMatchObject([{ outcome: { value: '1' } }]);
});

test('receiving a signal does not examine the whole backlog', () => {
  const [run, backlog] = [new Run(), 2000];
  let reads = 0;
  const counted = (message: WorkflowMessage): WorkflowMessage =>
    new Proxy(message, {
      get(target, name) {
        reads++;
        return Reflect.get(target, name);
      },
    });
  run.kernel.received(
    Array.from({ length: backlog }, (_, id) => counted(signal(`${id}`, 'item'))),
    0,
  );
  run.kernel.call({ type: 'receive', name: 'stop' });
  reads = 0;
  for (let id = 0; id < 10; id++) {
    run.kernel.call({ type: 'receive', name: 'item' });
    expect(run.advance()).toMatchObject([{ outcome: { value: `${id}` } }]);
  }
  expect(reads).toBeLessThan(backlog);
});

test('results that are ready together share a write, and a signal never does', () => {
  const run = new Run();
  const calls = [...'abc'].map((name) => run.kernel.call(step(name)));
  for (const name of 'xy') run.kernel.call({ type: 'receive', name });
  run.advance();
  for (const call of calls) run.kernel.attempted(done(call));
  run.kernel.received([signal('1', 'x'), signal('2', 'y')], 0);
  const sizes: number[] = [];
  for (let progress = run.kernel.next(0); progress.kind === 'effects'; progress = run.kernel.next(0)) {
    const entries = progress.effects.flatMap((effect) => (effect.kind === 'record' ? effect.entry : []));
    run.append(...entries);
    if (entries.length > 0) sizes.push(entries.length);
  }
  expect(sizes).toEqual([1, 1, 3]);
});

test('a function that has returned cancels its calls, and waits for a running step', () => {
  const run = new Run();
  const sleep = run.kernel.call({ type: 'sleep', name: 's', waitMs: 100 });
  const call = run.kernel.call(step('a'));
  run.advance();
  run.kernel.ended({ kind: 'done' });
  expect(run.advance()).toMatchObject([{ kind: 'interrupt', call, isDetached: false }]);
  expect(run.advance()).toMatchObject([{ kind: 'reject', call: sleep }]);
  expect(run.rest()).toEqual({ kind: 'busy', untilMs: undefined });
  run.kernel.attempted(done(call));
  expect(run.advance()).toMatchObject([{ kind: 'deliver', call }]);
  expect(run.rest().kind).toBe('finished');
});

test('compensation waits for running steps, goes in reverse order, and skips refused calls', () => {
  const run = new Run();
  const [a, b, c] = [...'abc'].map((name) => run.kernel.call(step(name, true)));
  run.advance();
  run.append({ kind: 'failed', call: b!, error: 'no', isRefused: true, atMs: 0 });
  run.advance();
  run.kernel.ended({ kind: 'failed', error: 'no' });
  expect(run.advance().map(({ kind }) => kind)).toEqual(['interrupt', 'interrupt']);
  expect(run.rest().kind).toBe('busy');
  run.append(done(a!, 'A'), { kind: 'retry', call: c!, error: 'x', untilMs: 5, atMs: 0 });
  expect([run.advance(), run.advance()]).toMatchObject([[{ kind: 'deliver' }], [{ kind: 'reject', call: c }]]);
  expect(run.advance()).toMatchObject([{ kind: 'run', call: { type: 'compensation', name: 'c' } }]);
  run.append(done({ type: 'compensation', name: 'c' }));
  expect(run.advance()).toMatchObject([{ kind: 'run', call: { type: 'compensation', name: 'a' }, result: 'A' }]);
  run.append(done({ type: 'compensation', name: 'a' }));
  expect(run.rest()).toEqual({ kind: 'finished', outcome: { kind: 'failed', error: 'no' }, isCancelled: false });
});

test('a compensation that gives up stops the run, and starts over when it is resumed', () => {
  const begin = (run: Run): WorkflowEffect[] => {
    run.kernel.call(step('a', true));
    run.kernel.ended({ kind: 'failed', error: 'x' });
    expect(run.advance()).toMatchObject([{ kind: 'reject' }]);
    return run.advance();
  };
  const [first, call] = [new Run(), { type: 'compensation', name: 'a' } as const];
  begin(first);
  first.append({ kind: 'retry', call, error: 'down', atMs: 0 });
  expect(first.rest()).toMatchObject({ kind: 'stuck', error: 'down' });
  expect(begin(new Run(first.journal))).toEqual([{ kind: 'run', call, attempt: 1, deferredMs: 0 }]);
});

test('a cancellation interrupts steps, waits for children, and rejects later calls', () => {
  const run = new Run();
  const a = run.kernel.call(step('a'));
  const child = run.kernel.call({ type: 'child', name: 'c', workflow: 'w' });
  run.advance();
  run.append({ kind: 'waiting', call: child, workflow: 'w', atMs: 0 });
  run.kernel.received([CANCEL], 0);
  expect(run.advance().map(({ kind }) => kind)).toEqual(['interrupt', 'cancel']);
  run.kernel.attempted({ kind: 'abandoned', call: a, atMs: 0 });
  expect(run.advance()).toEqual([{ kind: 'reject', call: a, error: 'cancelled' }]);
  const later = run.kernel.call(step('later'));
  expect(run.advance()).toEqual([{ kind: 'reject', call: later, error: 'cancelled' }]);
  run.kernel.ended({ kind: 'done' });
  expect(run.rest().kind).toBe('waiting');
  run.kernel.received([{ kind: 'result', id: 'c', call: child, outcome: { kind: 'done' }, atMs: 0 }], 0);
  run.advance();
  expect(run.rest()).toEqual({ kind: 'finished', outcome: { kind: 'failed', error: 'cancelled' }, isCancelled: true });
});

test('a cancellation in the first format rejects all calls together, allows steps, and ends at a wait', () => {
  const run = new Run([{ kind: 'cancelled', error: 'cancelled', atMs: 0 }, done({ type: 'step', name: 'a' })]);
  for (const name of 'ab') run.kernel.call(step(name));
  expect(run.advance().map(({ kind }) => kind)).toEqual(['reject', 'reject']);
  const tidy = run.kernel.call(step('tidy'));
  expect(run.advance()).toMatchObject([{ kind: 'run', call: tidy }]);
  run.append(done(tidy));
  expect(run.advance()).toMatchObject([{ kind: 'deliver', call: tidy }]);
  run.kernel.call({ type: 'sleep', name: 's', waitMs: 1 });
  expect(run.rest()).toMatchObject({ kind: 'finished', isCancelled: true });
});

test('a replay of any prefix of a journal delivers what the first run delivered', () => {
  for (let seed = 1; seed <= 60; seed++) {
    /** Each delivery leads to calls that depend on all deliveries so far. */
    const execute = (journal: readonly WorkflowEntry[], dice?: SeededRandom): { run: Run; seen: string[] } => {
      const [run, seen, running] = [new Run(journal), [] as string[], [] as WorkflowCallId[]];
      const react = (): void => {
        const own = new SeededRandom(
          [...seen.join()].reduce((hash, char) => (hash * 31 + char.charCodeAt(0)) | 0, seed),
        );
        if (seen.length > 12) return;
        if (seen.length === 12) run.kernel.ended(own.chance(0.5) ? { kind: 'done' } : { kind: 'failed', error: 'x' });
        for (let count = 1 + own.below(2); count > 0; count--) {
          const type = own.pick(['step', 'sleep', 'receive'] as const);
          run.kernel.call({ type, name: own.pick(['a', 'b']), waitMs: own.below(4), compensates: type === 'step' });
        }
      };
      react();
      for (let now = 0; dice === undefined ? run.kernel.isReplaying : run.progress?.kind !== 'finished'; now++) {
        const progress = run.kernel.next(now);
        run.progress = progress;
        expect({ seed, kind: progress.kind }).not.toEqual({ seed, kind: 'stuck' });
        for (const effect of progress.kind === 'effects' ? progress.effects : []) {
          if (effect.kind === 'record' && dice !== undefined) run.append(effect.entry);
          if (effect.kind === 'run') running.push(effect.call);
          if (effect.kind !== 'deliver' && effect.kind !== 'reject') continue;
          seen.push(JSON.stringify(effect));
          react();
        }
        if (dice === undefined) continue;
        if (running.length > 0 && dice.chance(0.5))
          run.kernel.attempted({ ...done(running.splice(dice.below(running.length), 1)[0]!), atMs: now });
        const message = dice.chance(0.05) ? CANCEL : signal(`${now}`, dice.pick(['a', 'b']));
        run.kernel.received(dice.chance(0.3) ? [message] : [], now);
      }
      return { run, seen };
    };
    const live = execute([], new SeededRandom(seed));
    for (let length = 1; length <= live.run.journal.length; length += 5) {
      const { seen } = execute(live.run.journal.slice(0, length));
      expect({ seed, seen }).toEqual({ seed, seen: live.seen.slice(0, seen.length) });
    }
    expect({ seed, seen: execute(live.run.journal).seen }).toEqual({ seed, seen: live.seen });
  }
});
