import { bytes, type ConformanceCase, expectCode, expectEqual, expectThat } from './case.ts';
import { type NetSubject, sleep } from './net-recorder.ts';

export const datagramConformance: readonly ConformanceCase<NetSubject>[] = [
  {
    name: 'a datagram carries its source address, and a reply reaches the sender',
    async run(subject) {
      const heard: Uint8Array[] = [];
      const server = await subject.server.bind({ host: subject.host, port: 0 }, (from, payload) => {
        server.send(from, bytes(...payload, 9));
      });
      const client = await subject.client.bind(
        { host: clientHost(subject), port: 0 },
        (_from, payload) => void heard.push(payload),
      );
      for (let tries = 0; heard.length === 0 && tries < 100; tries++) {
        client.send({ host: subject.host, port: server.address.port }, bytes(1, 2));
        await sleep(subject, 20);
      }
      expectEqual(heard[0], bytes(1, 2, 9), 'the reply');
      client.close();
      client.close();
      client.send({ host: subject.host, port: server.address.port }, bytes(1));
      server.close();
    },
  },
  {
    name: 'the payload buffer can be reused after send returns',
    async run(subject) {
      const heard: Uint8Array[] = [];
      const server = await subject.server.bind({ host: subject.host, port: 0 }, (_from, payload) => {
        heard.push(payload.slice());
      });
      const client = await subject.client.bind({ host: clientHost(subject), port: 0 }, () => {});
      const payload = bytes(0);
      for (let tries = 0; heard.length === 0 && tries < 100; tries++) {
        payload[0] = 1;
        client.send({ host: subject.host, port: server.address.port }, payload);
        payload[0] = 2;
        await sleep(subject, 20);
      }
      expectEqual(heard[0], bytes(1), 'the received payload');
      client.close();
      server.close();
    },
  },
  {
    name: 'a datagram address can be bound only once',
    async run(subject) {
      const at = { host: subject.host, port: 0 };
      const socket = await subject.server.bind(at, () => {});
      const again = { ...at, port: socket.address.port };
      await expectCode(() => subject.server.bind(again, () => {}), 'address-in-use', 'a second bind');
      socket.close();
      await sleep(subject, 5);
      (await subject.server.bind(again, () => {})).close();
    },
  },
  {
    name: 'a datagram to an unbound port is dropped silently, and an oversized one is rejected',
    async run(subject) {
      const socket = await subject.client.bind({ host: clientHost(subject), port: 0 }, () => {});
      socket.send({ host: subject.host, port: 1 }, bytes(1));
      await sleep(subject, 5);
      let refused = false;
      try {
        socket.send({ host: subject.host, port: 1 }, new Uint8Array(1401));
      } catch {
        refused = true;
      }
      expectThat(refused, 'a datagram of 1,401 bytes must be refused');
      socket.close();
    },
  },
];

/** Returns an address that the client can bind to. */
function clientHost(subject: NetSubject): string {
  return subject.clientHost ?? subject.host;
}
