import { expect, test } from 'vitest';
import { type ActorAdmin, type ActorsOptions, actorAdmin, defineActor } from '../index.ts';
import { counter, next, one, times, two } from '../simulation/counter.fixture.ts';
import { Fleet } from '../simulation/fleet.fixture.ts';
import { decodeCommand } from './command-record.ts';

/** Runs an operator's work on the backend's machine. */
const operate = <R>(fleet: Fleet, work: (admin: ActorAdmin) => Promise<R>, timeoutMs?: number): Promise<R> =>
  fleet.asOperator((shared) => work(actorAdmin(shared, { timeoutMs })));

const ids = (fleet: Fleet, type: string, prefix?: string): Promise<string[]> =>
  operate(fleet, async (admin) => {
    const found: string[] = [];
    for await (const { id } of admin.list(type, { prefix: prefix ?? '' })) found.push(id);
    return found;
  });

const log = defineActor('log', {
  state: () => [] as string[],
  calls: {
    add(self, line: string) {
      if (line === 'bad') throw new RangeError('cannot add this');
      self.state.push(line);
    },
  },
  reads: { lines: (self) => self.state },
});
const sender = defineActor('sender', {
  state: () => null,
  calls: {
    go(self) {
      for (const line of ['a', 'bad', 'b']) self.send(log, 'x').add(line);
      self.alarm('fail', { delayMs: 0, id: 'first', argument: { n: 1 } });
    },
  },
  alarms: { fail: () => Promise.reject(new Error('cannot ring')) },
});

async function withFailingMessage(options: ActorsOptions) {
  const fleet = new Fleet();
  const a = await fleet.start('a', { log, sender }, options);
  await a.run((actors) => actors.sender('s').go());
  await fleet.wait(500);
  return { fleet, a };
}

test('the actors of a type are listed without removed ones, side rows or other types', async () => {
  const fleet = new Fleet();
  const a = await fleet.start('a', { counter, log });
  await a.run(async (actors) => {
    for (const id of ['b', 'ab', 'a#é', 'gone']) await actors.counter(id, { key: 'k' }).add();
    await Promise.all([actors.counter('gone').remove(), actors.counter('unused').count(), actors.log('x').add('a')]);
  });
  expect([await ids(fleet, 'counter'), await ids(fleet, 'counter', 'a#')]).toEqual([['a#é', 'ab', 'b'], ['a#é']]);
  expect(await operate(fleet, (admin) => admin.get(counter, 'gone'))).toBeUndefined();
  expect(await operate(fleet, (admin) => admin.get(counter, 'b'))).toMatchObject({ state: { count: 1 }, version: 1 });
});

test('a failing message is shown with its sender, and dropping it lets the next one through', async () => {
  const { fleet, a } = await withFailingMessage({ deferAfterFailures: Number.POSITIVE_INFINITY });
  const { alarms, messages } = (await operate(fleet, (admin) => admin.get('sender', 's')))!;
  expect(alarms).toMatchObject([{ name: 'fail', id: 'first', argument: { n: 1 }, failures: 1, error: 'cannot ring' }]);
  expect(messages).toMatchObject([
    {
      status: 'failing',
      to: { type: 'log', id: 'x' },
      args: ['bad'],
      failures: 2,
      errorDetails: { name: 'RangeError' },
    },
    { status: 'pending', args: ['b'], failures: 0 },
  ]);
  const drop = () => operate(fleet, (admin) => admin.dropMessage('sender', 's', messages[0]!.id));
  expect([await drop(), await drop()]).toEqual([true, false]);
  expect(await a.run((actors) => actors.log('x').lines())).toEqual(['a', 'b']);
});

test.each(['dropMessage', 'delete'] as const)('%s removes a deferred message from its receiver', async (method) => {
  const { fleet } = await withFailingMessage({ deferAfterFailures: 1 });
  const { messages } = (await operate(fleet, (admin) => admin.get('log', 'x')))!;
  expect(messages).toMatchObject([{ status: 'deferred', from: { id: 's' }, error: 'cannot add this' }]);
  expect(await operate(fleet, (admin) => admin[method]('log', 'x', messages[0]!.id))).toBe(true);
  expect(await fleet.keys('log/x#m')).toEqual([]);
});

test('a deletion reaches the actor in memory and its subscribers, and leaves no record behind', async () => {
  const { fleet, a, b, id } = await two();
  await b.run((actors) => Promise.all([actors.counter(id).add(3), actors.counter(id).remind(3000)]));
  const { values } = await b.run((actors) => ({ values: actors.counter(id).count.subscribe() }));
  const seen = b.begin(async () => [(await values.next()).value, (await values.next()).value]);
  const remove = () => operate(fleet, (admin) => admin.delete(counter, id));
  expect([await remove(), await remove(), await fleet.settle(seen)]).toEqual([true, false, [3, 0]]);
  await fleet.wait(3000);
  expect(await a.run((actors) => actors.counter(id).state())).toMatchObject({ count: 0, rings: 0 });
  expect(await fleet.onServer(({ records }) => records.list('actors/default/command'))).toEqual([]);
});

test('a deletion whose owner crashes after the commit is not repeated on later changes', async () => {
  const { fleet, a, b, id } = await two();
  await b.run((actors) => actors.counter(id).add(3));
  next(a, 'actors.commit', { responseDelayMs: 1e6 });
  const deleted = fleet.beginAsOperator((shared) => actorAdmin(shared).delete(counter, id));
  await fleet.wait(500);
  a.node.kill();
  expect(await b.run((actors) => actors.counter(id).add(1))).toBe(1);
  expect([await fleet.settle(deleted), await b.run((actors) => actors.counter(id).count())]).toEqual([true, 1]);
});

test.each(['no process is running', 'their type is gone'])('actors are deleted although %s', async (when) => {
  const { fleet, a } = await one();
  await a.run((actors) => Promise.all(times(30, (id) => actors.counter(`${id}`).remind(1e6))));
  a.node.kill();
  await fleet.wait(5000);
  if (when === 'their type is gone') await fleet.start('b', { log });
  expect(await operate(fleet, (admin) => admin.deleteAll('counter'))).toBe(30);
  expect(await ids(fleet, 'counter')).toEqual([]);
  expect((await fleet.inspect()).processes).toHaveLength(when === 'their type is gone' ? 1 : 0);
});

test('an actor is deleted just after its only host has crashed', async () => {
  const { fleet, a } = await one();
  await a.run((actors) => actors.counter('x').add(1));
  a.node.kill();
  expect(await operate(fleet, (admin) => admin.delete(counter, 'x'))).toBe(true);
  expect((await fleet.inspect()).processes).toEqual([]);
});

test('a command that its owner does not execute in time has an unknown outcome', async () => {
  const { fleet, a } = await one();
  a.node.pause();
  await expect(operate(fleet, (admin) => admin.delete(counter, 'x'), 500)).rejects.toMatchObject({
    code: 'timed-out',
    outcome: 'unknown',
  });
});

test('wrong arguments are refused', async () => {
  await expect(operate(new Fleet(), (admin) => admin.get('a', 'x'))).rejects.toMatchObject({ reason: 'not-found' });
  const { fleet } = await one();
  await expect(operate(fleet, (admin) => admin.deleteAll(''))).rejects.toThrow('an actor type');
  await expect(operate(fleet, (admin) => admin.dropMessage('a', 'x', '1'))).rejects.toThrow('the id of a message');
});

test('a command in format 1 opens', () => {
  const text =
    '{"format":1,"expiresAt":5,"steps":[{"actor":"cart/ann","action":"delete","messages":[]}],"outcomes":["=true"]}';
  expect(decodeCommand(new TextEncoder().encode(text))).toEqual({
    expiresAt: 5,
    steps: [{ actor: 'cart/ann', action: 'delete', messages: [] }],
    outcomes: ['=true'],
  });
});
