/** What the pages of single runs, jobs, events and actors say. */
import { hostname } from 'node:os';
import type { Output } from '@quorate/dashboard/internal';
import { defineActor, startActors } from 'quorate/actors';
import type { Screen } from './operator.fixture.ts';
import { HOUR_MS, range, type Scenarios, WAIT } from './scenario.fixture.ts';

const outputOf = ({ view }: Screen): Output => view.blocks.find((block) => block.kind === 'output')!;

const printer = defineActor('printer', {
  state: () => null,
  calls: { print: () => Promise.reject(new Error('no paper')) },
});
const desk = defineActor('desk', {
  state: () => null,
  calls: { submit: (self) => self.send(printer, 'hall').print() },
});

export const DETAILS: Scenarios = {
  async 'every part of the output of a step can be read while it emits'({ shared, operator, name, expect }) {
    const lines = range(3000).map((index) => `line ${index} ${'🙂'.repeat(25)}`);
    const finish = Promise.withResolvers<void>();
    const workflow = shared.workflow(name, async (wf) => {
      for (const index of range(55)) await wf.step(`step ${index}`, ({ emit }) => emit(`done ${index}`));
      await wf.step('log', async ({ emit }) => {
        for (const line of lines) emit(line);
        await finish.promise;
      });
    });
    await using _ = workflow.work();
    using _finish = { [Symbol.dispose]: finish.resolve };
    await workflow.start('7');
    const open = () => operator.open('workflows', { workflow: name, run: '7' });
    await expect.poll(async () => outputOf(await open())?.text.slice(-70), WAIT).toContain('line 2999');
    const screen = await open();
    expect(screen.lines('Timeline').slice(0, 2).join()).toContain('step 54');
    expect(outputOf(await screen.follow('step 54', 'Steps with output')).text).toBe('done 54\n');
    const linkOf = ({ links }: Output, label: string) => links.find(({ text }) => text === label)?.to;
    const parts: string[] = [];
    for (let to = linkOf(outputOf(screen), 'Beginning'); to !== undefined;) {
      const output = outputOf(await operator.open('workflows', to));
      parts.push(output.text);
      to = linkOf(output, 'Later');
    }
    expect([parts.length, parts.every((part) => part.isWellFormed())]).toEqual([4, true]);
    expect(parts.join('') === `${lines.join('\n')}\n`).toBe(true);
    const joined = await operator.open('workflows', linkOf(outputOf(screen), 'Join the chunks'));
    expect(outputOf(joined).text).toContain('🙂line 2999');
  },

  async 'a completed job names its worker, and shows its error as resolved'({ shared, operator, name, expect }) {
    const queue = shared.queue(name);
    const id = await queue.add(null);
    await using _ = queue.work(
      (job) => {
        job.log('connecting');
        if (job.attempt === 1) throw new Error('reset');
      },
      { retryDelayMs: () => 1 },
    );
    await queue.result(id);
    const screen = await operator.open('queues', { queue: name, job: id });
    expect(screen.fact('Worker')).toBe(`${hostname()}:${process.pid}`);
    expect(screen.text).toContain('Last error (resolved)');
    expect(screen.table('Log').rows.map(({ cells }) => cells[0])).toMatchObject([{ kind: 'time' }, { kind: 'time' }]);
  },

  async 'a silent job names its worker once its claim has been renewed'({ shared, name, expect }) {
    const queue = shared.queue(name);
    const finish = Promise.withResolvers<void>();
    await using _ = queue.work(() => finish.promise, { ttlMs: 9000 });
    using _finish = { [Symbol.dispose]: finish.resolve };
    const id = await queue.add(null);
    await expect.poll(async () => (await queue.get(id))?.worker, WAIT).toBe(`${hostname()}:${process.pid}`);
  },

  async 'a paused cron job does not claim to be retrying'({ shared, operator, name, expect }) {
    const job = await shared.cron(name, { everyMs: 24 * HOUR_MS, attemptsMax: 50 }, () =>
      Promise.reject(new Error('down')),
    );
    await job.runNow();
    const line = async () => (await operator.open('cron', { search: name })).lines().join();
    await expect.poll(line, WAIT).toContain('Retrying');
    await job.pause();
    await expect.poll(line, WAIT).toContain('Continues when resumed');
    await job.stop();
  },

  async 'events up to a time include those of that second'({ shared, operator, name, expect }) {
    const stream = shared.stream(name);
    await stream.append([{ key: 'ann', body: 'last' }]);
    const [event] = (await stream.browse()).events;
    const from = `${event!.time.toISOString().slice(0, 19)}Z`;
    expect((await operator.open('streams', { stream: name, from })).lines('Events')).toHaveLength(1);
  },

  async 'an actor without state shows the message that it fails on, until that is dropped'({
    shared,
    operator,
    name,
    expect,
  }) {
    const options = { group: name, shards: 2, tls: false, deferAfterFailures: 100 } as const;
    await using actors = await startActors(shared, { desk, printer }, options);
    await actors.desk('ann').submit();
    const type = () => operator.open('actors', { group: name, type: 'printer' });
    await expect.poll(async () => (await type()).text, WAIT).toContain('no paper');
    const actor = await (await type()).follow('hall', 'failing');
    expect(actor.lines('Undelivered')).toEqual([expect.stringMatching(/^Failing \| desk ann \| printer hall/)]);
    expect((await actor.button('Drop', 'Failing').click()).status).toBe(200);
    expect((await operator.open('actors', { group: name, type: 'desk', id: 'ann' })).lines('Undelivered')).toEqual([]);
    await expect.poll(async () => (await type()).text, WAIT).not.toContain('no paper');
  },
};
