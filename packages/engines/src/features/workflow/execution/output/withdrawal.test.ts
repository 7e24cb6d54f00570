import { expect, test } from 'vitest';
import type { Coordinator } from '../../../../coordinator.ts';
import type { WorkflowRuns } from '../../api/runs.ts';
import type { WorkflowStepAttempt } from '../../definition/scope.ts';
import { permanent, simulated, untilAborted } from '../../workflow.fixture.ts';

/** Returns the texts that a reader has when the run has ended, if it follows the rule of the manual. */
async function shown(chats: Pick<WorkflowRuns, 'output'>, id: string): Promise<string[]> {
  const texts = new Map<string, string>();
  for await (const { key, index, value } of chats.output<string>(id))
    texts.set(key, (index === 0 ? '' : texts.get(key)) + value);
  return [...texts.values()].filter(Boolean);
}

const says =
  (text: string, then: (step: WorkflowStepAttempt) => unknown = () => {}) =>
  (step: WorkflowStepAttempt): unknown => {
    step.emit(text);
    return then(step);
  };
const fail = (): Promise<never> => Promise.reject(permanent('down'));
const failOnce = (): Promise<never> => Promise.reject(new Error('reset'));

test('a retry that emits nothing withdraws the failed attempt, but not the same step before a restart', () =>
  simulated(async ({ shared }) => {
    const chats = shared.workflow('chats', async (wf, round: number) => {
      await wf.step('model', (step) => {
        if (round === 1) return says('first')(step);
        if (step.attempt > 1) return 'tool call';
        return round === 2 ? failOnce() : says('half', failOnce)(step);
      });
      return round < 3 ? wf.restart(round + 1) : undefined;
    });
    chats.work();
    await chats.start('a', 1);
    expect(await shown(chats, 'a')).toEqual(['first']);
  }));

test.each(['crashes', 'shuts down'])('an attempt whose worker %s is withdrawn', (how) =>
  simulated(async ({ open, pass }) => {
    const define = (shared: Coordinator, work: (step: WorkflowStepAttempt) => unknown) =>
      shared.workflow('chats', (wf) => wf.step('greet', says('hello')).then(() => wf.step('model', work)));
    const doomed = open();
    const first = define(doomed.shared, says('half', untilAborted));
    first.work();
    await first.start('a');
    await pass(1000);
    if (how === 'crashes') doomed.link.set('cut');
    else await doomed.shared.close();
    const second = define(open().shared, () => 'tool call');
    second.work();
    expect(await shown(second, 'a')).toEqual(['hello']);
  }),
);

test('a step that has failed or has lost a race is withdrawn, unless the run fails too', () =>
  simulated(async ({ shared, pass }) => {
    const chats = shared.workflow('chats', async (wf) => {
      await wf.step('primary', says('half', fail)).catch(() => wf.step('fallback', says('whole')));
      await wf.race([
        wf.step('slow', says('slow', untilAborted)),
        wf.step('retrying', says('retrying', failOnce), { retryDelayMs: () => 60_000 }),
        wf.step(
          'quick',
          says('quick', () => pass(100)),
        ),
      ]);
      await wf.race([
        wf.step('waiting', says('waiting', failOnce), { retryDelayMs: () => 60_000 }),
        wf.sleep('limit', 5000),
      ]);
      await wf.sleep('rest', 1000);
      await wf.step('last', says('why it failed', fail));
    });
    chats.work();
    await chats.start('a');
    expect(await shown(chats, 'a')).toEqual(['whole', 'quick', 'why it failed']);
  }));

test('a rewind withdraws the output of the later steps, also of those that do not run again', () =>
  simulated(async ({ shared }) => {
    let answer = 'wrong';
    const chats = shared.workflow('chats', async (wf) => {
      await wf.step('greet', says('hello'));
      const said = await wf.step('model', (step) => says(answer, () => answer)(step));
      if (said === 'wrong') await wf.step('explain', says('because'));
    });
    chats.work();
    await chats.start('a');
    expect(await shown(chats, 'a')).toEqual(['hello', 'wrong', 'because']);
    answer = 'right';
    await chats.redrive('a', { fromStep: 'model' });
    expect(await shown(chats, 'a')).toEqual(['hello', 'right']);
  }));
