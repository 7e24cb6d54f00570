import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

const utf8 = (text: string): string => String.fromCharCode(...new TextEncoder().encode(text));

test.each(['a', 'b'])(
  'text that a publishes reaches a byte subscriber in %s as UTF-8, and vice versa',
  async (name) => {
    const apps = new SimApps('ab');
    await apps.untilAllMet();
    const [texts, bytes, channels]: [unknown[], unknown[], string[]] = [[], [], []];
    apps.node(name).listen('café', (message) => texts.push(message));
    apps.node(name).listen(utf8('café'), (message) => bytes.push(message), 'bytes');
    apps.node(name).listenToAll((_message, channel) => channels.push(channel), 'bytes');
    await apps.within('a', async (node) => {
      await node.channel('café').publish('thé');
      await node.channel('café').publish({ thé: 3 });
      node.publish(utf8('café'), utf8('茶'), 'bytes');
      node.publish(utf8('café'), '\xff', 'bytes');
    });
    await apps.world.run({ forMs: 100 });
    expect(texts).toEqual(['thé', { thé: 3 }, '茶', '\ufffd']);
    expect(bytes).toEqual([utf8('thé'), utf8('{"thé":3}'), utf8('茶'), '\xff']);
    expect(channels).toEqual(Array(4).fill(utf8('café')));
  },
);
