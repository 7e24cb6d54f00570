/** Cases for `workflow.on()` and `queue.on()`. */
import type { StreamEvent } from '../../features/stream/events.ts';
import type { WorkflowTriggerAction } from '../../features/workflow/events/trigger.ts';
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
  return body === 'other' ? undefined : { signal: key, name: 'note', value: body };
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

  eventCase('triggers: a new trigger on a stream with events needs from', async (world) => {
    const { notes, events } = notesOf(world);
    await events.append(eventsIn('old:start'));
    await expectCode(() => notes.on(events, decide, QUICK).stopWhenCaughtUp(), 'invalid-argument', 'no from');
    expectEqual(await events.groups(), [], 'the groups after the refusal');
    await notes.on(events, decide, { ...QUICK, from: 'latest' }).stopWhenCaughtUp();
    await events.append(eventsIn('new:start'));
    await notes.on(events, decide, QUICK).stopWhenCaughtUp();
    expectEqual([await notes.get('old'), (await notes.get('new'))?.state], [undefined, 'queued'], 'the runs');
    const ofQueue = world.queue.on(events, () => {}, QUICK);
    await expectCode(() => ofQueue.stopWhenCaughtUp(), 'invalid-argument', 'the group of another trigger');
  }),
];
