import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import { FakeTime, settle } from '../resilience/world.fixture.ts';
import { type Handler, LocalActors, type LocalActorsOptions } from './index.ts';

const user = new AsyncLocalStorage<string>();

/** Each user sends its name to actor `a`, which records it together with the async context that it sees. */
async function seenBy(
  send: (actors: LocalActors<string, string>, name: string) => unknown,
  options: Partial<LocalActorsOptions> = {},
): Promise<string[]> {
  const time = new FakeTime();
  const actors = new LocalActors<string, string>(time, { name: 'here', ...options });
  const seen: string[] = [];
  const see = (name: string): string => {
    seen.push(`${name} as ${user.getStore()}`);
    return name;
  };
  const spawn = (actor: string, handler: Handler<string, string>): void => actors.spawn(actor, () => handler);
  spawn('a', async (name) => {
    see(name);
    await Promise.resolve();
    return see(name);
  });
  spawn('sync', see);
  spawn('between', async (name, context) => {
    await context.ask('a', name);
    return context.ask('sync', name);
  });
  spawn('passes on', (name, context) => {
    for (const actor of ['a', 'sync']) context.tell(actor, name);
    return name;
  });
  let isOpen = false;
  spawn('stashes', (name, context) => {
    if (name === 'open') context.unstash();
    isOpen ||= name === 'open';
    if (!isOpen) context.stash();
    return isOpen ? see(name) : name;
  });
  for (const name of ['ann', 'ben', 'cat']) user.run(name, () => void send(actors, name));
  await settle();
  user.run('nobody', () => actors.tell('stashes', 'open'));
  for (let i = 0; i < 20; i++) await time.advance(1);
  return [...new Set(seen)].sort().filter((line) => !line.startsWith('open'));
}

const own = ['ann as ann', 'ben as ben', 'cat as cat'];

test('a handler runs in the async context of the asker, even if the message had to wait', async () => {
  expect(await seenBy((actors, name) => actors.ask('a', name))).toEqual(own);
  expect(await seenBy((actors, name) => actors.ask('between', name))).toEqual(own);
});

test('a handler runs in the async context of the sender of a tell', async () => {
  expect(await seenBy((actors, name) => actors.tell('a', name))).toEqual(own);
  expect(await seenBy((actors, name) => actors.tell('passes on', name))).toEqual(own);
});

test('the async context survives a yield to the event loop', async () => {
  expect(await seenBy((actors, name) => actors.tell('passes on', name), { turnsPerTick: 1 })).toEqual(own);
  expect(await seenBy((actors, name) => actors.ask('sync', name), { turnsPerTick: 1 })).toEqual(own);
});

test('the async context survives stashing', async () => {
  expect(await seenBy((actors, name) => actors.tell('stashes', name))).toEqual(own);
});

test('a nested ask uses the async context in which it was made', async () => {
  const seen: (string | undefined)[] = [];
  const actors = new LocalActors<string, string>(new FakeTime(), { name: 'here' });
  actors.spawn('inner', () => (message) => {
    seen.push(user.getStore());
    return message;
  });
  actors.spawn(
    'outer',
    () => (message, context) => user.run(`${message}, inside`, () => context.ask('inner', message)),
  );
  await user.run('outside', () => actors.ask('outer', 'x'));
  expect(seen).toEqual(['x, inside']);
});
