import { expect, test } from 'vitest';
import { findDisagreement, report, seedsFrom, type Trial } from './check.fixture.ts';
import { WAY_NAMES, type WayName } from './ways.fixture.ts';

/** A replayed program costs three times as much as another. */
const PROGRAMS: Readonly<Record<WayName, number>> = { uninterrupted: 60, replayed: 32, interrupted: 80, failover: 60 };
const SEED = process.env['QUORATE_SEED'];

/** Names the situations that a trial has reached, to show that the programs and the faults are not idle. */
function situationsOf({ models, runs, deployment }: Trial): string[] {
  const calls = models.flatMap((model) => model.calls);
  const logs = runs.map(({ log }) => log);
  const executions = logs.flatMap((log) => [...log.executions.values()]);
  const reached = {
    compensation: logs.some(({ compensations }) => compensations.length > 0),
    retry: executions.flat().some(({ attempt }) => attempt > 1),
    repeat: executions.some((each) => new Set(each.map(({ attempt }) => attempt)).size < each.length),
    replay: logs.some(({ traces }) => traces.length > 1),
    'call after a cancellation': calls.some(({ isRejected }) => isRejected),
    'losing receive': calls.some(({ node, part }) => node.kind === 'receive' && !part.isAwaited),
    event: deployment.events.some(({ event }) =>
      /"waitFor.*"position/.test(JSON.stringify(Object(event).parameters) ?? ''),
    ),
    restart: runs.some(({ generation }) => generation > 0),
    redrive: runs.some(({ earlier }) => earlier !== undefined),
    reply: calls.some(({ node }) => node.kind === 'reply'),
    'cancelled child': models.some(({ run, state }) => state === 'cancelled' && run.id.includes('/')),
  };
  return [...models.map(({ state }) => state), ...Object.entries(reached).flatMap(([name, is]) => (is ? [name] : []))];
}

test.each<[string, number, WayName]>([
  ['a redriven run gives no signal to a receive that has lost against a kept child', 4271, 'uninterrupted'],
  ['a run lists its signals in order if one has arrived during a restart', 5375, 'interrupted'],
  ['the model finds the order of a redriven run that keeps many outcomes at once', 8114, 'failover'],
  ['a restart needs no replay if a child reports while it copies a signal', 19_839, 'uninterrupted'],
  ['a redriven run learns at once of the end of a child that it does not continue', 1619, 'replayed'],
  ['a redrive replaces a child that a lost history has started', 6643, 'failover'],
  ['the waits that have lost a race end together with their function', 23_382, 'uninterrupted'],
  ['a child that a lost history has started does not run after its parent has restarted', 620, 'failover'],
  ['the cancellation of a child that has not begun is completed after a crash', 3120, 'interrupted'],
  ['a parent frees its slot for an orphaned child that must end first', 7914, 'failover'],
  ['a step that a stopping worker has not begun is cancelled without delay', 8717, 'interrupted'],
  ['a lost claim that replays after the end of its run changes nothing', 18_417, 'failover'],
  ['a step is woken although a lost history has left its ticket in the line', 822, 'failover'],
  ['a redriven run is stuck before it takes the timeout of a receive in a finally block', 1848, 'uninterrupted'],
  ['a step waits if the ticket that it replaces is still being checked', 2131, 'interrupted'],
  ['a run whose completion a child has overtaken ends with the same result', 4060, 'uninterrupted'],
  ['a redrive keeps a step that began before a compensated loser had ended', 5471, 'failover'],
  ['a race by hand within a loser that has ended is not noticed', 10_556, 'uninterrupted'],
  ['a race by hand whose winner leads to no call is not noticed', 6633, 'uninterrupted'],
  ['a child that has not begun ends although a failover has lost the message that cancels it', 361, 'failover'],
  ['a step runs although a failover has undone its slot, and its ticket is gone', 7633, 'failover'],
  ['a child may end before a cancellation that a failover has lost is posted again', 17_269, 'failover'],
  ['a cleanup step with which a loser reacts to a signal runs when the function fails', 17_793, 'uninterrupted'],
])('%s', async (_, seed, way) => {
  expect(await findDisagreement([seed], [way])).toBeUndefined();
});

// Each way has programs of its own here. The long test runs every program in every way.
test.each(WAY_NAMES)('generated programs agree with the model: %s', async (way) => {
  const first = 1 + WAY_NAMES.indexOf(way) * 100;
  const seeds = SEED === undefined ? seedsFrom(first, PROGRAMS[way]) : [Number(SEED)];
  const situations: string[] = [];
  const finding = await findDisagreement(seeds, [way], (trial) => situations.push(...situationsOf(trial)));
  if (finding !== undefined) expect.fail(await report(finding));
  if (SEED !== undefined) return;
  expect([...new Set(situations)]).toEqual(
    expect.arrayContaining([
      ...['completed', 'failed', 'cancelled', 'compensation', 'retry'],
      ...['call after a cancellation', 'losing receive', 'cancelled child', 'restart', 'redrive', 'reply', 'event'],
      ...(way === 'uninterrupted' ? [] : ['repeat', 'replay']),
    ]),
  );
});
