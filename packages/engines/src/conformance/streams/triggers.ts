/** Cases for `workflow.on()` and `queue.on()`. */
import type { StreamConsumer } from '../../features/stream/consuming/stream-consumer.ts';
import type { StreamEvent } from '../../features/stream/events.ts';
import type { WorkflowTriggerAction } from '../../features/workflow/control/triggers/run-actions.ts';
import { sleep } from '../../runtime/async/time.ts';
import { expectCode, expectEqual } from '../expect.ts';
import type { QueueWorld } from '../queues/queue-case.ts';
import type { EngineCase } from '../subject.ts';
import { eventCase } from '../workflows/workflow-case.ts';

const QUICK = { pollMs: 50 };

/** Reads `ann:start` as the event `start` of the key `ann`. */
export const eventsIn = (text: string): { key: string; body: string }[] =>
  text.split(' ').map((word) => ({ key: word.split(':')[0]!, body: word.split(':')[1]! }));

function decide({ key, body, position }: StreamEvent<string>): WorkflowTriggerAction | undefined {
  if (body === 'start') return { start: key, input: position };
  if (body === 'cancel') return { cancel: key };
  return body === 'other' ? undefined : { signal: key, name: 'note', value: body, ifRunning: body === 'optional' };
}

/** Each run returns the values of its signals before `end`. */
function notesOf({ client: { shared }, queue: { name } }: QueueWorld) {
  const notes = shared.workflow(name, async (wf, _: unknown) => {
    const received: unknown[] = [];
    for (let note = await wf.receive('note'); note !== 'end'; note = await wf.receive('note')) received.push(note);
    return received.join(' ');
  });
  return { notes, events: shared.stream<string>(name, { partitions: 2 }) };
}

/** Returns the dead letters among the stored actions for `queue`, each as its event's position and its error. */
async function refusedOf({ client: { shared } }: QueueWorld, queue: string): Promise<string[]> {
  const { jobs } = await shared.queue<{ event: { position: number } }>(`quorate/actions/${queue}`).list('dead');
  return jobs
    .map(({ data, errorDetails }) => `${data.event.position} ${errorDetails?.fields?.['reason'] ?? errorDetails?.code}`)
    .sort();
}

export const triggerCases: readonly EngineCase[] = [
  eventCase('triggers: the events of a key take effect in order', async (world) => {
    const { notes, events } = notesOf(world);
    const trigger = notes.on(events, decide, QUICK);
    await events.append(eventsIn('a:early a:cancel a:start b:start a:1 a:other a:start b:cancel a:2 c:1 a:end'));
    notes.work(QUICK);
    await world.until('the start', async () => (await notes.get('a')) !== undefined);
    expectEqual(await notes.result('a'), '1 2', 'the signals after the start');
    await events.append(eventsIn('a:late a:cancel a:start d:start d:end'));
    await trigger.stopWhenCaughtUp();
    await notes.result('d');
    await world.until('the cancellation', async () => (await notes.get('b'))?.state === 'cancelled');
    const { state, input, signals, trigger: cause } = (await notes.get('a'))!;
    expectEqual([state, input, signals], ['completed', 3, []], 'the run after late events');
    expectEqual(cause, { stream: events.name, position: 3 }, 'the event that has started it');
    expectEqual(await notes.get('c'), undefined, 'a run that was only signalled');
    const { name, owner, stopped } = (await events.groups())[0]!;
    const refused = ['1 not-found', '10 not-found', '12 run-finished', '14 mismatch', '7 mismatch'];
    await world.until('the dead letters', async () => (await refusedOf(world, `workflow/${notes.name}`)).length >= 5);
    expectEqual(await refusedOf(world, `workflow/${notes.name}`), refused, 'the refused actions');
    expectEqual([name, owner, stopped], [notes.name, { kind: 'workflow', name, role: 'trigger' }, 0], 'the group');
  }),

  eventCase('triggers: a repeated delivery changes nothing', async (world) => {
    const { notes, events } = notesOf(world);
    const { queue } = world;
    await events.append(eventsIn('a:early a:cancel a:start a:1 a:2'));
    const toJobs = ({ body }: StreamEvent<string>) => (Number(body) ? [{ data: body }, { data: `${body}b` }] : []);
    for (let deliveries = 0; deliveries < 2; deliveries++) {
      for (const group of [notes.name, 'jobs']) await events.seek(group, 'earliest');
      await notes.on(events, decide, QUICK).stopWhenCaughtUp();
      await queue.on(events, toJobs, { ...QUICK, group: 'jobs' }).stopWhenCaughtUp();
      const { jobs } = await queue.list('waiting');
      expectEqual(jobs.map(({ data }) => data).join(' '), deliveries === 0 ? '1 1b 2 2b' : '1b 2 2b', 'the jobs');
      await queue.cancel(jobs[0]!.id);
    }
    expectEqual(await refusedOf(world, `workflow/${notes.name}`), ['1 not-found'], 'the refused actions');
    await notes.signal('a', 'note', 'end');
    notes.work(QUICK);
    expectEqual(await notes.result('a'), '1 2', 'the signals');
  }),

  eventCase('triggers: a repeated event adds no second job with its dedupeKey', async (world) => {
    const { events } = notesOf(world);
    const { queue } = world;
    const done: unknown[] = [];
    const deliver = async (text: string): Promise<void> => {
      await events.append(eventsIn(text));
      await events.seek(queue.name, 'earliest');
      const toJob = ({ key, body }: StreamEvent<string>) => ({ data: body, dedupeKey: key });
      await queue.on(events, toJob, QUICK).stopWhenCaughtUp();
      await queue.work(({ data }) => void done.push(data), QUICK).stopWhenEmpty();
    };
    await deliver('a:1 b:2');
    // The job of the repeated event has run, so it must not absorb the new event.
    await deliver('a:3');
    await deliver('c:4 c:5 c:6');
    expectEqual(done.toSorted(), ['1', '2', '3', '4'], 'the jobs that have run');
  }),

  eventCase('triggers: a new trigger begins at its on() call, in a group of its own', async (world) => {
    const { notes, events } = notesOf(world);
    await events.append(eventsIn('old:start'));
    await sleep(world.subject.env, 1000);
    const trigger = notes.on(events, decide, QUICK);
    await events.append(eventsIn('new:start'));
    await trigger.stopWhenCaughtUp();
    expectEqual([await notes.get('old'), (await notes.get('new'))?.state], [undefined, 'queued'], 'the runs');
    expectEqual((await events.groups())[0]?.startPosition, 2, 'where the group began');
    const refuses = (consumer: StreamConsumer, what: string) =>
      expectCode(() => consumer.stopWhenCaughtUp(), 'invalid-argument', what);
    const ignore = (): void => {};
    await refuses(world.queue.on(events, ignore, QUICK), 'a trigger in the group of another');
    await refuses(events.consume(notes.name, ignore, QUICK), 'a consumer in the group of a trigger');
    await events.consume('mail', ignore, QUICK).stopWhenCaughtUp();
    await events.seek('mail', 'earliest');
    await refuses(notes.on(events, decide, { ...QUICK, group: 'mail' }), 'a trigger in the group of a consumer');
  }),

  eventCase('triggers: an early action waits for the other triggers, and keeps its order', async (world) => {
    const { notes, events: orders } = notesOf(world);
    const payments = world.client.shared.stream<string>(`${notes.name} payments`, { partitions: 2 });
    const options = { ...QUICK, from: 'earliest' } as const;
    await notes.on(orders, decide, options).stopWhenCaughtUp();
    await orders.append(eventsIn('a:start b:start'));
    await sleep(world.subject.env, 5);
    await payments.append(eventsIn('a:optional a:1 b:cancel late:1 late:cancel none:1 none:optional none:cancel'));
    await sleep(world.subject.env, 5);
    await orders.append(eventsIn('late:start'));
    await notes.on(payments, decide, options).stopWhenCaughtUp();
    expectEqual(await refusedOf(world, `workflow/${notes.name}`), [], 'the refused actions while a trigger lags');
    await payments.append(eventsIn('a:2 a:end'));
    notes.on(orders, decide, options);
    notes.on(payments, decide, options);
    notes.work(QUICK);
    await world.until('the start', async () => (await notes.get('a')) !== undefined);
    expectEqual(await notes.result('a'), 'optional 1 2', 'the signals');
    const actions = world.client.shared.queue(`quorate/actions/workflow/${notes.name}`);
    await world.until('the early actions to end', async () => {
      const { waiting, delayed, running } = await actions.counts();
      return waiting + delayed + running === 0 && (await notes.get('b'))?.state === 'cancelled';
    });
    expectEqual(
      await refusedOf(world, `workflow/${notes.name}`),
      ['4 not-found', '6 not-found'],
      'the refused actions',
    );
    await world.until('the later start', async () => (await notes.get('late')) !== undefined);
    await notes.start('none', 0);
    await actions.redriveAll();
    for (const id of ['late', 'none']) {
      await world.until('the redrive', async () => (await notes.get(id))!.steps[0]?.state === 'done');
      await notes.signal(id, 'note', 'end');
      expectEqual(await notes.result(id), '1', 'the redriven signal');
    }
  }),

  eventCase('triggers: a job whose id has other content is a dead letter, and can be redriven', async (world) => {
    const { events } = notesOf(world);
    const { queue, client } = world;
    const toJob = ({ key, body }: StreamEvent<string>) =>
      ({ id: key, data: body, whenUsed: body === 'optional' ? 'ignore' : 'refuse' }) as const;
    const deliver = () => queue.on(events, toJob, { ...QUICK, from: 'earliest' }).stopWhenCaughtUp();
    const dataOf = (...ids: string[]) => Promise.all(ids.map(async (id) => (await queue.get(id))?.data));
    await events.append(eventsIn('a:1 a:1 a:2 a:optional b:1'));
    await deliver();
    expectEqual([await dataOf('a', 'b'), await refusedOf(world, queue.name)], [['1', '1'], ['3 mismatch']], 'the jobs');
    await queue.delete('a');
    await queue.cancel('b');
    await events.append(eventsIn('b:2'));
    await client.shared.queue(`quorate/actions/${queue.name}`).redriveAll();
    await deliver();
    expectEqual([await dataOf('a', 'b'), await refusedOf(world, queue.name)], [['2', '2'], []], 'the later jobs');
  }),
];
