import { afterEach, expect, test, vi } from 'vitest';
import { Http2Connection } from './connection.ts';
import type { HeaderList } from './header-list.ts';
import { ErrorCode, Flag, FrameType } from './protocol.ts';
import { RawPeer } from './wire.fixture.ts';

const REQUEST: HeaderList = [':method', 'POST', ':scheme', 'http', ':path', '/x', 'content-type', 'application/grpc'];
const MIB = 1024 * 1024;
const open: Http2Connection[] = [];
afterEach(() => {
  vi.useRealTimers();
  for (const connection of open.splice(0)) connection.destroy();
});

/** Creates a server whose peer has sent its preface. `received` lists the streams that were opened. */
function serve(): { peer: RawPeer; connection: Http2Connection; received: number[] } {
  const peer = new RawPeer();
  const received: number[] = [];
  const accept = ({ id }: { readonly id: number }) => {
    received.push(id);
    return { headers() {}, data() {}, reset() {}, drained() {} };
  };
  const connection = new Http2Connection(peer.socket, { accept, closed() {} });
  open.push(connection);
  peer.greet();
  return { peer, connection, received };
}

test('a server stops reading while too many request bytes are in flight', async () => {
  const { peer, connection, received } = serve();
  connection.countWork(1, 33 * MIB);
  peer.request(1, REQUEST);
  await peer.settle();
  connection.countWork(-1, 16 * MIB);
  expect(peer.socket.isPaused()).toBe(true);
  connection.countWork(-1, 2 * MIB);
  peer.request(3, REQUEST);
  await peer.settle();
  expect(received).toEqual([1, 3]);
});

test('a server times out an incomplete header block', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const { peer } = serve();
  peer.request(1, REQUEST, 0);
  await peer.settle();
  vi.advanceTimersByTime(29_000);
  peer.send(FrameType.continuation, Flag.endHeaders, 1);
  await peer.settle();
  peer.request(3, REQUEST, 0);
  await peer.settle();
  vi.advanceTimersByTime(29_000);
  await peer.settle();
  expect(peer.goaway).toBe(undefined);
  vi.advanceTimersByTime(1000);
  await peer.settle();
  expect(peer.goaway).toEqual({ code: ErrorCode.enhanceYourCalm, text: expect.stringMatching(/header block took/) });
});
