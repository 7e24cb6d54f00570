import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { Members } from './members.ts';
import { checkedPackets } from './packet-seal.ts';

test.each([false, true])(
  'two processes that advertise the same address send few packets (with a key: %s)',
  async (isSecret) => {
    const world = new World({ seed: 1n });
    let packets = 0;
    const counted = (packet: Uint8Array): Uint8Array => {
      packets += 1;
      return checkedPackets.seal(packet);
    };
    const common = { clusterId: 1, seeds: ['a:1', 'b:1', 'c:1'], seal: { ...checkedPackets, isSecret, seal: counted } };
    for (const [host, told] of Object.entries({ a: 'a', b: 'b', c: 'b' })) {
      const addresses = { listen: { host, port: 1 }, advertise: { host: told, port: 1 } };
      world.node(host).start(async (env) => void (await Members.start({ env, ...common, ...addresses })));
      await world.run({ forMs: 300 });
    }
    await world.run({ forMs: 20_000, until: () => packets > 2000 });
    expect(packets).toBeLessThan(2000);
  },
);
