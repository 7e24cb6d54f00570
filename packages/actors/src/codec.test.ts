import { type Codec, EncodedValue } from '@quorate/engines';
import { sandbox } from '@quorate/engines/testing';
import { expect, test } from 'vitest';
import { actorAdmin, defineActor, startActors } from './index.ts';

const box = defineActor('box', {
  state: () => ({ text: '' }),
  calls: {
    put(self, text: string) {
      self.state.text = text;
    },
  },
  reads: { get: (self) => self.state.text },
});

/** Fails in one direction for the texts that contain `word`. */
function failing(method: keyof Codec, word: string): Codec {
  const check = (called: keyof Codec, text: string): string => {
    if (called === method && text.includes(word)) throw new Error('no such key');
    return text;
  };
  return { encode: (text) => btoa(check('encode', text)), decode: (text) => check('decode', atob(text)) };
}

test('a state that cannot be encoded fails its call, and the stored state stays', async () => {
  await using world = sandbox();
  const actors = await startActors(world.instance({ codec: failing('encode', 'bad'), onWarning() {} }), { box });
  await actors.box('a').put('good');
  await expect(actors.box('a').put('bad')).rejects.toThrow('no such key');
  expect(await actors.box('a').get()).toBe('good');
});

test('a state that cannot be decoded fails only its own actor, and tools show it as encoded', async () => {
  await using world = sandbox();
  const options = { codec: failing('decode', 'erased'), onWarning() {} };
  const first = world.instance(options);
  const writer = await startActors(first, { box });
  for (const id of ['erased', 'kept']) await writer.box(id).put(id);
  await first.close();
  const actors = await startActors(world.instance(options), { box });
  await expect(actors.box('erased').get()).rejects.toMatchObject({ reason: 'undecodable' });
  expect(await actors.box('kept').get()).toBe('kept');
  expect((await actorAdmin(world.instance()).get(box, 'kept'))?.state).toBeInstanceOf(EncodedValue);
});
