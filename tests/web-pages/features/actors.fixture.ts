import { defineActor, startActors } from 'quorate/actors';
import { HOUR_MS, range, type Scenarios, WAIT } from './scenario.fixture.ts';

const mailer = defineActor('mailer', {
  state: () => null,
  calls: { mail: () => Promise.reject(new Error('bounced')) },
});
const cart = defineActor('cart', {
  state: () => 0,
  calls: {
    order: (self) => self.send(mailer, 'main').mail(),
    plan(self) {
      for (const index of range(30)) self.alarm('remind', { id: `${index}`, delayMs: HOUR_MS });
    },
  },
  alarms: { remind() {} },
});

const optionsOf = (group: string) => ({ group, shards: 2, tls: false, deferAfterFailures: 1 }) as const;

export const ACTORS: Scenarios = {
  async 'an actor with only deferred messages is listed, and is a problem until they are dropped'({
    shared,
    operator,
    name,
    expect,
  }) {
    await using actors = await startActors(shared, { cart, mailer }, optionsOf(name));
    await actors.cart('ann').order();
    await expect
      .poll(() => operator.problems(name), WAIT)
      .toEqual([expect.stringMatching(/mailer.*1 actor.*main: .*bounced/)]);
    const type = await operator.open('actors', { group: name, type: 'mailer' });
    expect(type.lines('Stored actors')).toEqual([expect.stringMatching(/^main .* 1$/)]);
    expect((await (await type.follow('main')).button('Drop', 'Deferred').click()).status).toBe(200);
    await expect.poll(() => operator.problems(name), WAIT).toEqual([]);
  },

  async 'an actor and all its alarms are found while no process runs, and is deleted'({
    shared,
    operator,
    name,
    expect,
  }) {
    const actors = await startActors(shared, { cart, mailer }, optionsOf(name));
    await actors.cart(name).plan();
    expect((await (await operator.open('search', { search: name })).follow('Actor')).view.title).toBe(name);
    await actors.close();
    const actor = await (await (await operator.open('actors', { group: name })).follow('cart', 'Types')).follow(name);
    expect(await actor.allLines('Alarms')).toHaveLength(30);
    expect((await actor.button('Delete').click()).status).toBe(200);
  },
};
