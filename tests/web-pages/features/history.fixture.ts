/** The charts and the groups of errors. */
import type { History, Params, Table } from '@quorate/dashboard/internal';
import { linesOf, type Screen } from './operator.fixture.ts';
import { range, type Scenarios, WAIT } from './scenario.fixture.ts';

const historyOf = ({ view }: Screen): History => view.blocks.find((block) => block.kind === 'history')!;

/** The figures of the whole period in one chart, by their labels. */
const legendOf = (screen: Screen, title: string): Record<string, number | null> =>
  Object.fromEntries(
    historyOf(screen)
      .charts.find((chart) => chart.title === title)
      ?.series.map(({ label, overall }) => [label, overall]) ?? [],
  );

const tablesOf = (screen: Screen): Table[] => [
  ...screen.tables.filter(({ title }) => title.startsWith('Errors')),
  ...historyOf(screen).tables,
];

const targetOf = ({ rows }: Table, row: number): Params => (rows[row]!.cells[0] as { to: Params }).to;

const finalError = (message: string): Error => Object.assign(new Error(message), { retryable: false });

export const HISTORY: Scenarios = {
  async 'a queue that keeps no jobs is listed, with its throughput and without the delay in its wait'({
    shared,
    operator,
    name,
    expect,
  }) {
    const queue = shared.queue(name);
    await using _ = queue.work(() => {}, { keepMs: 0 });
    await queue.addMany(range(30).map((data) => ({ data, delayMs: 5000 })));
    const open = () => operator.open('queues', { queue: name });
    await expect
      .poll(async () => legendOf(await open(), 'Throughput'), WAIT)
      .toEqual({ Added: 30, Completed: 30, Retried: 0, Failed: 0 });
    expect(legendOf(await open(), 'Wait time')['Median']).toBeLessThan(4500);
    expect(legendOf(await open(), 'Run time')['Median']).toBeTypeOf('number');
    expect((await operator.open('queues', { search: name })).lines()).toEqual([expect.stringMatching(/30 completed$/)]);
  },

  async 'the errors of a queue are counted by group, and each leads to the jobs that still have it'({
    shared,
    operator,
    name,
    expect,
  }) {
    const queue = shared.queue<number>(name);
    await queue.addMany(range(12).map((data) => ({ data })));
    await queue
      .work(
        ({ data, attempt }) => {
          if (data < 2) throw finalError(`mailbox ${data} is full`);
          if (data < 9 && attempt === 1) throw new TypeError(`no route to host ${data}`);
        },
        { retryDelayMs: () => 1 },
      )
      .stopWhenEmpty();
    await expect.poll(() => queue.counts(), WAIT).toMatchObject({ completed: 10, dead: 2 });
    const [errors] = tablesOf(await operator.open('queues', { queue: name, period: 'week' }));
    expect(linesOf(errors!)).toEqual([
      expect.stringMatching(/^TypeError: no route to host \* \| 7 \| 0 \| 20.* \| 20.* \| no route to host \d/),
      expect.stringMatching(/^mailbox \* is full \| 0 \| 2 \|/),
    ]);
    const retried = await operator.open('queues', targetOf(errors!, 0));
    expect([retried.fact('Delayed'), retried.fact('Completed')]).toEqual(['0', '0']);
    const failed = await operator.open('queues', targetOf(errors!, 1));
    expect(await failed.allLines('Dead letters that match: 2')).toEqual(
      range(2).map(() => expect.stringContaining('is full')),
    );
    expect(failed.view.blocks[0]).toMatchObject({ text: expect.stringContaining('mailbox * is full') });
    await queue.purge('dead');
  },

  async 'the error of a step leads to the runs that have had it'({ shared, operator, name, expect }) {
    const workflow = shared.workflow(name, async (wf, fails: boolean) => {
      await wf.step('reserve', () => {});
      await wf.step('charge', () => (fails ? Promise.reject(new Error('HTTP 503')) : undefined));
    });
    await using _ = workflow.work();
    for (const id of ['a', 'b', 'c']) await workflow.start(id, id !== 'c');
    await workflow.result('c');
    const tables = async () => tablesOf(await operator.open('workflows', { workflow: name }));
    await expect.poll(async () => (await tables()).length, WAIT).toBe(2);
    const [errors, steps] = await tables();
    expect(linesOf(errors!)).toEqual([expect.stringMatching(/^HTTP 503 \| charge \|/)]);
    const runs = async () => (await operator.open('workflows', targetOf(errors!, 0))).allLines('runs');
    await expect.poll(async () => (await runs()).map((line) => line[0]).sort(), WAIT).toEqual(['a', 'b']);
    const reserve = async () => legendOf(await operator.open('workflows', targetOf(steps!, 1)), 'Throughput');
    await expect.poll(reserve, WAIT).toEqual({ Completed: 3, Retried: 0, Failed: 0 });
    for (const id of ['a', 'b']) await workflow.terminate(id);
  },

  async 'the error of a failed run leads to that run'({ shared, operator, name, expect }) {
    const workflow = shared.workflow(name, async (_, order: number) => {
      throw finalError(order === 0 ? 'no such shop' : `order ${order} is empty`);
    });
    for (const order of range(3)) await workflow.start(`run-${order}`, order);
    await workflow.work().stopWhenEmpty();
    const [errors] = tablesOf(await operator.open('workflows', { workflow: name }));
    const runs = await (await operator.open('workflows', targetOf(errors!, 0))).allLines('runs');
    expect(runs.map((line) => line.slice(0, 5)).sort()).toEqual(['run-1', 'run-2']);
  },

  async 'a consumer group has its own history'({ shared, operator, name, expect }) {
    const stream = shared.stream(name);
    await using _first = stream.consume('first', () => {}, { from: 'earliest' });
    await using _second = stream.consume('second', () => {}, { from: 'earliest' });
    await stream.append(range(5).map((body) => ({ key: 'ann', body })));
    const completed = async (params: Params) =>
      legendOf(await operator.open('streams', { stream: name, ...params }), 'Throughput')['Completed'];
    await expect.poll(() => completed({}), WAIT).toBe(10);
    expect(await completed({ group: 'first' })).toBe(5);
  },
};
