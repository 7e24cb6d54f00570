/** Checks the stored states, alarms, messages and idempotency keys of actors. */
import { actorAdmin, defineActor, startActors } from 'quorate/actors';
import { codeOf, same, until } from '../support/checks.mjs';
import { FAR, TEXT } from '../support/values.mjs';

const ACTORS = { shards: 8, ttlMs: 6000 };

/** Two types of actor. `onNote` is called for each alarm and message. */
function actorTypes(onNote) {
  const note = (self, what) => {
    onNote(what);
    self.state.notes.push(what);
  };
  const inbox = defineActor('inbox', {
    state: () => ({ notes: [] }),
    calls: { note },
    reads: { notes: (self) => self.state.notes },
  });
  const cart = defineActor('cart', {
    version: 2,
    migrate: () => ({ items: ['migrated'], notes: [] }),
    state: () => ({ items: [], notes: [] }),
    calls: {
      add: (self, item) => ({ count: self.state.items.push(item), item }),
      tell(self, id, ...notes) {
        for (const each of notes) self.send(inbox, id).note(each);
      },
    },
    reads: { state: (self) => self.state },
    alarms: { soon: (self) => note(self, 'soon'), far: (self) => note(self, 'far') },
  });
  return { cart, inbox };
}

export async function actors(shared) {
  const handled = new Set();
  const types = actorTypes((what) => handled.add(what));
  const [group, keys] = await Promise.all([
    startActors(shared, types, ACTORS),
    startActors(shared, types, { ...ACTORS, group: 'keys' }),
  ]);
  const items = async (id) => (await group.cart(id).state()).items;

  // Nothing calls these actors before the alarm has fired and the messages have arrived, so the stored schedule must
  // wake them.
  await until('the alarm and the messages', () => handled.size >= 4).catch((error) => {
    throw new Error(`${error.message}: these came: ${[...handled]}`);
  });
  await until(
    'their commits',
    async () =>
      (await group.inbox('blocked').notes()).length >= 3 &&
      (await group.inbox('deferred').notes()).length >= 2 &&
      (await group.cart('soon').state()).notes.length >= 1,
  );
  same(
    'states of actors',
    [await items(TEXT), await Promise.all(Array.from({ length: 20 }, (_, n) => items(`cart ${n}`)))],
    [['tea', { list: [null, 1.5, TEXT] }], Array.from({ length: 20 }, (_, n) => (n === 19 ? [] : [n]))],
  );
  same('a further call', await group.cart(TEXT).add('milk'), { count: 3, item: 'milk' });
  await group.cart('ann').tell('blocked', 'new');
  await until('a new message', async () => (await group.inbox('blocked').notes()).includes('new'));
  same(
    'messages',
    [await group.inbox('blocked').notes(), await group.inbox('deferred').notes()],
    [
      ['first', 'second', TEXT, 'new'],
      ['first', 'taken over'],
    ],
  );
  same(
    'alarms that fired',
    [(await group.cart('soon').state()).notes, (await group.cart('far').state()).notes],
    [['soon'], []],
  );
  same(
    'an alarm in 2060',
    JSON.stringify(await actorAdmin(shared).get('cart', 'far')).includes(new Date(FAR).toISOString()),
    true,
  );

  const again = keys.cart('ann', { key: TEXT });
  same(
    'an idempotency key',
    [await again.add('tea'), await codeOf(again.add('milk')), (await keys.cart('ann').state()).items],
    [{ count: 1, item: 'tea' }, 'mismatch', ['tea']],
  );
  await Promise.all([group.close(), keys.close()]);
}
