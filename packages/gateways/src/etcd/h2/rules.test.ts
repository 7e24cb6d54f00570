/** Violations of RFC 9113 by section, and whether each one is a stream error or a connection error. */
import { afterEach, describe, expect, test } from 'vitest';
import { Http2Connection } from './connection.ts';
import type { HeaderList } from './header-list.ts';
import { ErrorCode, Flag, FrameType, Setting } from './protocol.ts';
import { encodeSettings } from './settings.ts';
import { RawPeer } from './wire.fixture.ts';

const PSEUDO: HeaderList = [':method', 'POST', ':scheme', 'http', ':path', '/x', ':authority', 'a.example'];
const REQUEST: HeaderList = [...PSEUDO, 'content-type', 'application/grpc', 'te', 'trailers'];
const WHOLE = Flag.endHeaders | Flag.endStream;

const open: Http2Connection[] = [];
afterEach(() => {
  for (const connection of open.splice(0)) connection.destroy();
});

/** Creates a server that has completed the handshake, and records the events of each stream's listener. */
function serve(): { peer: RawPeer; received: string[] } {
  const peer = new RawPeer();
  const received: string[] = [];
  const connection = new Http2Connection(peer.socket, {
    accept(stream) {
      received.push(`${stream.id} opened`);
      return {
        headers: (_trailers, ended) => received.push(`${stream.id} trailers${ended ? ', end' : ''}`),
        data: (_buffer, start, end, ended) => received.push(`${stream.id} ${end - start} bytes${ended ? ', end' : ''}`),
        reset: (code) => received.push(`${stream.id} reset ${code}`),
        drained() {},
      };
    },
    closed() {},
  });
  open.push(connection);
  peer.greet();
  return { peer, received };
}

const resetOf = (peer: RawPeer, id: number): number | undefined =>
  peer.of(FrameType.rstStream, id)[0]?.payload.readUInt32BE(0);

/** Asserts that stream 1 was reset with `code` without completing, and that the next stream works normally. */
async function expectStreamError(server: ReturnType<typeof serve>, code: number): Promise<void> {
  const { peer, received } = server;
  peer.request(101, REQUEST, WHOLE);
  await peer.settle();
  expect([resetOf(peer, 1), peer.goaway]).toEqual([code, undefined]);
  expect(received.filter((one) => one.startsWith('1 ') && one.endsWith('end'))).toEqual([]);
  expect(received.filter((one) => one.startsWith('101 '))).toEqual(['101 opened', '101 0 bytes, end']);
}

async function expectConnectionError(peer: RawPeer, code: number): Promise<void> {
  await peer.settle();
  expect(peer.goaway?.code).toBe(code);
}

const without = (name: string): HeaderList => {
  const at = PSEUDO.indexOf(name);
  return [...PSEUDO.slice(0, at), ...PSEUDO.slice(at + 2)];
};

describe('8.2, 8.3: a malformed request resets its stream', () => {
  test.each<[string, HeaderList]>([
    ['a name in upper case', [...REQUEST, 'X-Test', 'ok']],
    ['a name with a space', [...REQUEST, 'x test', 'ok']],
    ['a name with a colon', [...REQUEST, 'x:test', 'ok']],
    ['an empty name', [...REQUEST, '', 'ok']],
    ['a value with a line break', [...REQUEST, 'x', 'a\r\nb: c']],
    ['a value with a NUL', [...REQUEST, 'x', 'a\0']],
    ['a value with a leading space', [...REQUEST, 'x', ' a']],
    ['a value with a trailing tab', [...REQUEST, 'x', 'a\t']],
    ['an unknown pseudo-header', [...PSEUDO, ':test', 'ok']],
    ['a response pseudo-header', [...PSEUDO, ':status', '200']],
    ['a pseudo-header after a regular field', [...without(':path'), 'x', 'ok', ':path', '/x']],
    ['connection', [...REQUEST, 'connection', 'keep-alive']],
    ['keep-alive', [...REQUEST, 'keep-alive', 'timeout=5']],
    ['proxy-connection', [...REQUEST, 'proxy-connection', 'keep-alive']],
    ['transfer-encoding', [...REQUEST, 'transfer-encoding', 'chunked']],
    ['upgrade', [...REQUEST, 'upgrade', 'h2c']],
    ['te other than trailers', [...PSEUDO, 'te', 'trailers, deflate']],
    ['no method', without(':method')],
    ['no scheme', without(':scheme')],
    ['no path', without(':path')],
    ['an empty path', [...without(':path'), ':path', '']],
    ['two methods', [...PSEUDO, ':method', 'POST']],
    ['two schemes', [...PSEUDO, ':scheme', 'http']],
    ['two paths', [...PSEUDO, ':path', '/x']],
    ['two authorities', [...PSEUDO, ':authority', 'a.example']],
    ['a non-numeric content-length', [...REQUEST, 'content-length', 'x']],
    ['conflicting content-lengths', [...REQUEST, 'content-length', '5', 'content-length', '6']],
    ['a content-length without data', [...REQUEST, 'content-length', '5']],
  ])('%s', async (_what, fields) => {
    const server = serve();
    server.peer.request(1, fields, WHOLE);
    // The field is still malformed when it comes from the HPACK table.
    server.peer.request(3, fields, WHOLE);
    server.peer.request(5, fields, WHOLE);
    await expectStreamError(server, ErrorCode.protocol);
    expect([3, 5].map((id) => resetOf(server.peer, id))).toEqual([ErrorCode.protocol, ErrorCode.protocol]);
    expect(server.received.length).toBe(2);
  });

  test('further frames on a refused stream are ignored', async () => {
    const server = serve();
    server.peer.request(1, without(':path'));
    server.peer.data(1, Buffer.from('abc'));
    server.peer.request(1, ['x', 'y'], WHOLE);
    await expectStreamError(server, ErrorCode.protocol);
    expect(server.peer.of(FrameType.rstStream).length).toBe(1);
  });

  test('a request may omit its authority, and CONNECT needs only the authority', async () => {
    const { peer, received } = serve();
    peer.request(1, without(':authority'), WHOLE);
    peer.request(3, [':method', 'CONNECT', ':authority', 'a.example:80'], WHOLE);
    peer.request(5, [':method', 'POST', ':authority', 'a.example:80'], WHOLE);
    await peer.settle();
    expect(received.filter((one) => one.endsWith('opened'))).toEqual(['1 opened', '3 opened']);
  });
});

describe('8.1: the end of a request', () => {
  test.each<[string, (peer: RawPeer) => void]>([
    ['trailers that do not end the stream', (p) => p.request(1, ['x', 'y'])],
    ['trailers with a pseudo-header', (p) => p.request(1, [':path', '/y'], WHOLE)],
    ['trailers with a connection header', (p) => p.request(1, ['connection', 'close'], WHOLE)],
  ])('%s', async (_what, act) => {
    const server = serve();
    server.peer.request(1, REQUEST);
    act(server.peer);
    await expectStreamError(server, ErrorCode.protocol);
    expect(server.received).toContain(`1 reset ${ErrorCode.protocol}`);
  });

  test.each<[string, number[], boolean]>([
    ['less data than content-length', [3], false],
    ['more data than content-length', [6], false],
    ['more data than content-length, in several frames', [3, 3], false],
    ['exactly content-length bytes', [3, 0, 2], true],
  ])('%s', async (_what, sizes, isRight) => {
    const server = serve();
    server.peer.request(1, [...REQUEST, 'content-length', '5']);
    sizes.forEach((size, i) => {
      server.peer.data(1, Buffer.alloc(size), i === sizes.length - 1);
    });
    if (!isRight) return expectStreamError(server, ErrorCode.protocol);
    await server.peer.settle();
    expect(server.received).toEqual(['1 opened', '1 3 bytes', '1 0 bytes', '1 2 bytes, end']);
  });

  test('trailers before content-length is reached', async () => {
    const server = serve();
    server.peer.request(1, [...REQUEST, 'content-length', '5']);
    server.peer.data(1, Buffer.alloc(3));
    server.peer.request(1, ['x', 'y'], WHOLE);
    await expectStreamError(server, ErrorCode.protocol);
  });
});

describe('10.5.1: headers above the advertised limit reset only their stream', () => {
  test.each([5, 40])('in %i frames', async (frames) => {
    const server = serve();
    const { peer } = server;
    peer.request(1, REQUEST, 0);
    // These literals enter the table, so the last one must be there afterwards.
    for (let i = 0; i < frames; i++) {
      const value = Buffer.alloc(16_000, 'v');
      const literal = Buffer.concat([Buffer.from([0x00, 1, 0x78, 0x7f, 0x81, 0x7c]), value]);
      peer.send(FrameType.continuation, 0, 1, literal);
    }
    peer.send(FrameType.continuation, Flag.endHeaders, 1, Buffer.from([0x40, 1, 0x79, 1, 0x7a]));
    // Index 62 is the newest entry: y: z.
    const head = Buffer.from([0x83, 0x86, 0x84, 0xbe]);
    peer.send(FrameType.headers, WHOLE, 3, head);
    await peer.settle();
    expect([resetOf(peer, 1), resetOf(peer, 3), peer.goaway]).toEqual([
      ErrorCode.enhanceYourCalm,
      undefined,
      undefined,
    ]);
    expect(server.received).toEqual(['3 opened', '3 0 bytes, end']);
  });
});

describe('5.1: frames that are invalid in their stream’s state', () => {
  test.each<[string, (peer: RawPeer) => void, number]>([
    ['DATA on an idle stream', (p) => p.data(1, Buffer.from('x')), ErrorCode.protocol],
    ['RST_STREAM on an idle stream', (p) => p.reset(1), ErrorCode.protocol],
    ['WINDOW_UPDATE on an idle stream', (p) => p.window(1, 100), ErrorCode.protocol],
    ['CONTINUATION without HEADERS', (p) => p.send(FrameType.continuation, 4, 1), ErrorCode.protocol],
    ['headers on stream 0', (p) => p.request(0, REQUEST), ErrorCode.protocol],
    ['data on stream 0', (p) => p.data(0, Buffer.from('x')), ErrorCode.protocol],
    ['a reset of stream 0', (p) => p.reset(0), ErrorCode.protocol],
    ['a push from a client', (p) => p.send(FrameType.pushPromise, 4, 1, Buffer.alloc(4)), ErrorCode.protocol],
    [
      'a new stream with a lower id',
      (p) => {
        p.request(5, REQUEST, WHOLE);
        p.request(3, REQUEST, WHOLE);
      },
      ErrorCode.protocol,
    ],
    [
      'a header block that another one interrupts',
      (p) => {
        p.request(1, REQUEST, 0);
        p.request(3, REQUEST);
      },
      ErrorCode.protocol,
    ],
    [
      'a header block that an unknown frame interrupts',
      (p) => {
        p.request(1, REQUEST, 0);
        p.send(0x42, 0, 0);
      },
      ErrorCode.protocol,
    ],
  ])('%s ends the connection', async (_what, act, code) => {
    const { peer } = serve();
    act(peer);
    await expectConnectionError(peer, code);
  });

  test.each<[string, (peer: RawPeer) => void]>([
    ['data', (p) => p.data(1, Buffer.from('x'))],
    ['headers', (p) => p.request(1, ['x', 'y'], WHOLE)],
  ])('%s after the end of the request', async (_what, act) => {
    const { peer, received } = serve();
    peer.request(1, REQUEST, WHOLE);
    act(peer);
    await peer.settle();
    expect([resetOf(peer, 1), received.at(-1), peer.goaway]).toEqual([
      ErrorCode.streamClosed,
      `1 reset ${ErrorCode.streamClosed}`,
      undefined,
    ]);
  });

  test('a stream that its peer has reset is closed', async () => {
    const { peer } = serve();
    peer.request(1, REQUEST);
    peer.reset(1);
    peer.window(1, 100);
    peer.reset(1);
    peer.data(1, Buffer.from('x'));
    await peer.settle();
    expect([resetOf(peer, 1), peer.goaway]).toEqual([ErrorCode.streamClosed, undefined]);
    const other = serve().peer;
    other.request(1, REQUEST);
    other.reset(1);
    other.request(1, ['x', 'y'], WHOLE);
    await expectConnectionError(other, ErrorCode.streamClosed);
  });
});

describe('6: malformed frames', () => {
  test.each<[string, (peer: RawPeer) => void, number]>([
    ['PRIORITY of stream 0', (p) => p.send(FrameType.priority, 0, 0, Buffer.alloc(5)), ErrorCode.protocol],
    ['RST_STREAM of 3 bytes', (p) => p.send(FrameType.rstStream, 0, 1, Buffer.alloc(3)), ErrorCode.frameSize],
    ['SETTINGS on a stream', (p) => p.send(FrameType.settings, 0, 1), ErrorCode.protocol],
    ['SETTINGS of 3 bytes', (p) => p.send(FrameType.settings, 0, 0, Buffer.alloc(3)), ErrorCode.frameSize],
    ['SETTINGS with ACK and a payload', (p) => p.send(FrameType.settings, 1, 0, Buffer.alloc(6)), ErrorCode.frameSize],
    ['PING on a stream', (p) => p.send(FrameType.ping, 0, 1, Buffer.alloc(8)), ErrorCode.protocol],
    ['PING of 6 bytes', (p) => p.send(FrameType.ping, 0, 0, Buffer.alloc(6)), ErrorCode.frameSize],
    ['GOAWAY on a stream', (p) => p.send(FrameType.goaway, 0, 1, Buffer.alloc(8)), ErrorCode.protocol],
    ['WINDOW_UPDATE of 3 bytes', (p) => p.send(FrameType.windowUpdate, 0, 0, Buffer.alloc(3)), ErrorCode.frameSize],
    ['WINDOW_UPDATE by 0', (p) => p.window(0, 0), ErrorCode.protocol],
    [
      'padding as long as its frame',
      (p) => p.send(FrameType.headers, WHOLE | Flag.padded, 1, Buffer.from([3, 0x83, 0x86])),
      ErrorCode.protocol,
    ],
    [
      'a stream that depends on itself',
      (p) => p.send(FrameType.headers, WHOLE | Flag.priority, 1, Buffer.from([0, 0, 0, 1, 0, 0x83, 0x86, 0x84])),
      ErrorCode.protocol,
    ],
    [
      'settings that raise a window above the maximum',
      (p) => {
        p.request(1, REQUEST);
        p.window(1, 0x7fffffff - 65_535);
        p.send(FrameType.settings, 0, 0, encodeSettings([[Setting.initialWindowSize, 65_536]]));
      },
      ErrorCode.flowControl,
    ],
  ])('%s', async (_what, act, code) => {
    const { peer } = serve();
    act(peer);
    await expectConnectionError(peer, code);
  });

  test.each<[string, (peer: RawPeer) => void, number]>([
    ['PRIORITY of 4 bytes', (p) => p.send(FrameType.priority, 0, 1, Buffer.alloc(4)), ErrorCode.frameSize],
    ['PRIORITY on itself', (p) => p.send(FrameType.priority, 0, 1, Buffer.from([0, 0, 0, 1, 0])), ErrorCode.protocol],
    ['a window increment of 0', (p) => p.window(1, 0), ErrorCode.protocol],
    ['a window above the maximum', (p) => p.window(1, 0x7fffffff), ErrorCode.flowControl],
  ])('%s resets only the stream', async (_what, act, code) => {
    const server = serve();
    server.peer.request(1, REQUEST);
    act(server.peer);
    await expectStreamError(server, code);
  });
});
