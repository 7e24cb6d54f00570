/** The overview calls work healthy only if it succeeds. */
import { fail, type Scenarios, WAIT } from './scenario.fixture.ts';

export const HEALTH: Scenarios = {
  async 'runs that keep retrying are a problem, whose list shows their error'({ shared, operator, name, expect }) {
    const charge = () => Promise.reject(new Error('HTTP 503'));
    const attempts = { attemptsMax: 100, retryDelayMs: (failures: number) => (failures < 3 ? 1 : 600_000) };
    const workflow = shared.workflow(name, (wf) => wf.step('charge', charge, attempts));
    await using _ = workflow.work();
    for (const id of ['1', '2']) await workflow.start(id);
    await expect
      .poll(() => operator.problems(name), WAIT)
      .toEqual([expect.stringMatching(/6 failed attempts of step "charge" and no success since.*HTTP 503/)]);
    const lines = async () => (await (await operator.open('overview')).follow(name, 'Problems')).lines('Waiting runs');
    await expect.poll(lines, WAIT).toEqual([1, 2].map(() => expect.stringMatching(/Retrying.*HTTP 503/)));
  },

  async 'a schedule whose run has failed is a problem, and shows the error'({ shared, operator, name, expect }) {
    const workflow = shared.workflow(name, async () => fail());
    await using _ = workflow.work();
    await workflow.schedules.put('acme', { cron: '0 0 1 1 *' });
    await workflow.schedules.runNow('acme');
    await expect
      .poll(() => operator.problems(`${name}: schedules`), WAIT)
      .toEqual([expect.stringMatching(/1 schedule whose last run failed.*acme@/)]);
    const list = await operator.open('schedules', { workflow: name });
    expect(list.lines()).toEqual([expect.stringMatching(/^acme.*Failed.*out of stock/)]);
  },

  async 'dead letters that are not kept are a problem'({ shared, operator, name, expect }) {
    await shared.queue(name).add(1);
    await shared.queue(name).work(fail, { keepDeadMs: 0 }).stopWhenEmpty();
    await shared.queue(name).purge('dead');
    await expect
      .poll(() => operator.problems(name), WAIT)
      .toEqual([expect.stringMatching(/1 dead letter.*out of stock/)]);
  },
};
