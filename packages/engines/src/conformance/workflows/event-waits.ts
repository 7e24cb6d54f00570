/** Cases for `wf.waitFor()`. */
import { sleep } from '../../runtime/async/time.ts';
import { expectEqual, expectThat } from '../expect.ts';
import type { QueueWorld } from '../queues/queue-case.ts';
import { eventsIn } from '../streams/triggers.ts';
import type { EngineCase } from '../subject.ts';
import { eventCase } from './workflow-case.ts';

const QUICK = { pollMs: 50 };

function setUp({ client: { shared }, queue: { name }, until }: QueueWorld) {
  const runs = shared.admin.workflow(name);
  const reaches = (id: string, state: string): Promise<void> =>
    until(`run ${id} to be ${state}`, async () => (await runs.get(id))?.state === state);
  return { shared, name, reaches, events: shared.stream<string>(name, { partitions: 2 }) };
}

export const eventWaitCases: readonly EngineCase[] = [
  eventCase('waitFor returns the first matching event since the start, to every run of the key', async (world) => {
    const { shared, name, events, reaches } = setUp(world);
    const parcels = shared.workflow(name, async (wf, keys: string[]) => {
      const when = ({ body }: { body: string }): boolean => body !== 'moved';
      const all = await Promise.all(keys.map((key) => wf.waitFor('delivery', events, { key, when })));
      return all.map(({ body, time }) => (time instanceof Date ? body : 'no time')).join(' ');
    });
    await events.append(eventsIn('a:old b:old'));
    await sleep(world.subject.env, 5);
    const runs = { early: ['a'], first: ['b'], second: ['b'], many: [...'cdefgh'] };
    for (const [id, keys] of Object.entries(runs)) await parcels.start(id, keys);
    await events.append(eventsIn('a:moved a:before-the-call a:later'));
    const worker = parcels.work(QUICK);
    expectEqual(await parcels.result('early'), 'before-the-call', 'an event from before the call');
    for (const id of ['first', 'second', 'many']) await reaches(id, 'waiting');
    expectEqual((await parcels.get('first'))!.steps[0]!.event, { stream: name, key: 'b' }, 'what the run waits for');
    await events.append(eventsIn('b:moved c:1'));
    await worker.stop();
    await events.append(eventsIn('b:delivered d:2 e:3 f:4 g:5 h:6'));
    parcels.work(QUICK);
    const results = await Promise.all(['first', 'second', 'many'].map((id) => parcels.result(id)));
    expectEqual(results, ['delivered', 'delivered', '1 2 3 4 5 6'], 'the events of the waiting runs');
  }),

  eventCase('waitFor: a run gets each event of its key once, also after a restart', async (world) => {
    const { shared, name, events, reaches } = setUp(world);
    const log = shared.workflow(name, async (wf, seen: string[]): Promise<string[]> => {
      const { body } = await wf.waitFor('next', events, { key: 'a' });
      if (seen.length < 2) return wf.restart([...seen, body]);
      const rest = [await wf.waitFor('next', events, { key: 'a' }), await wf.waitFor('other', events, { key: 'a' })];
      return [...seen, body, ...rest.map((event) => event.body)];
    });
    log.on(events, ({ key, body }) => (body === 'start' ? { start: key, input: [] } : undefined), QUICK);
    await events.append(eventsIn('a:before a:start a:1 a:2'));
    log.work(QUICK);
    await reaches('a', 'waiting');
    await events.append(eventsIn('a:3 a:4 a:5'));
    expectEqual(await log.result('a'), ['1', '2', '3', '4', '5'], 'the events since the trigger');
  }),

  eventCase('waitFor times out, loses races, and is stuck if when throws', async (world) => {
    const { shared, name, events, reaches } = setUp(world);
    const waits = shared.workflow(name, async (wf, _: unknown) => {
      const key = wf.id;
      if (key === 'throws') return wf.waitFor('event', events, { key, when: ({ body }) => JSON.parse(body) });
      if (key === 'timeout') return (await wf.waitFor('event', events, { key, timeoutMs: 20 })) ?? 'nothing';
      const winner = await wf.race([wf.waitFor('event', events, { key }), wf.receive('stop')]);
      return [winner, (await wf.waitFor('event', events, { key })).body];
    });
    for (const id of ['throws', 'timeout', 'race']) await waits.start(id, null);
    await waits.signal('race', 'stop', 'signal');
    await sleep(world.subject.env, 20);
    await events.append(eventsIn('race:event throws:text'));
    waits.work(QUICK);
    expectEqual(await waits.result('race'), ['signal', 'event'], 'the winner, and the event that the loser has left');
    expectEqual(await waits.result('timeout'), 'nothing', 'the result of a timeout');
    expectEqual((await waits.get('timeout'))!.steps[0]!.state, 'timed-out', 'its state');
    await reaches('throws', 'stuck');
    const { error, errorDetails } = (await waits.get('throws'))!;
    expectThat(error!.includes('when') && errorDetails?.name === 'SyntaxError', `the error is ${error}`);
    await waits.cancel('throws');
    await reaches('throws', 'cancelled');
  }),
];
