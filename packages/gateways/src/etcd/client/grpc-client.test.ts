import { createServer, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Http2Connection } from '../h2/connection.ts';
import type { HeaderList } from '../h2/header-list.ts';
import type { Http2Stream } from '../h2/stream.ts';
import { type ClientCallOptions, GrpcClient, RANGE } from './index.ts';

let answer: (stream: Http2Stream, headers: HeaderList) => void;
let concurrentStreamsMax: number;
let server: Server;
let client: GrpcClient;
const sockets = new Set<Socket>();
beforeEach(async () => {
  concurrentStreamsMax = 10;
  server = createServer((socket) => {
    sockets.add(socket);
    new Http2Connection(socket, {
      role: 'server',
      concurrentStreamsMax,
      accept: (stream, headers) => ({
        headers() {},
        data: (_buffer, _start, _end, ended) => ended && answer(stream, headers),
        reset() {},
        drained() {},
      }),
      closed() {},
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});
afterEach(async () => {
  client.close();
  for (const socket of sockets) socket.destroy();
  await new Promise((resolve) => server.close(resolve));
});

async function call(options?: ClientCallOptions): Promise<unknown> {
  client ??= await connect();
  const request = { ...RANGE.request.create(), key: Buffer.from('a') };
  return client.unary(RANGE, request, options).then(
    (response) => response.count,
    (error) => [error.code ?? error.name, error.message],
  );
}
const connect = () => GrpcClient.connect({ host: '127.0.0.1', port: (server.address() as { port: number }).port });

const OK = { fields: [':status', '200', 'content-type', 'application/grpc'] };

test('maps HTTP errors and stream resets to the status codes in the gRPC specification', async () => {
  client = await connect();
  for (const [status, code] of [
    ['401', 16],
    ['403', 7],
    ['404', 12],
    ['503', 14],
    ['418', 2],
  ]) {
    answer = (stream) => stream.end({ fields: [':status', String(status)] });
    expect(await call()).toEqual([code, 'the response has no status message']);
    answer = (stream) => stream.headers({ fields: [':status', String(status), 'content-type', 'text/html'] });
    expect(await call()).toEqual([code, `the response is not gRPC: HTTP status ${status}`]);
  }
  for (const [reset, code] of [
    [1, 13],
    [7, 14],
    [8, 1],
    [11, 8],
    [99, 2],
  ]) {
    answer = (stream) => stream.reset(reset!);
    expect(await call()).toEqual([code, expect.stringContaining(`HTTP/2 error ${reset}`)]);
  }
  answer = (stream) => stream.end(OK, ['grpc-status', '17']);
  expect(await call()).toEqual([2, 'the response has no status message']);
});

test('an undecodable response fails only its own call', async () => {
  client = await connect();
  const waiting: Http2Stream[] = [];
  answer = (stream) => waiting.push(stream);
  const other = call();
  while (waiting.length === 0) await new Promise((resolve) => setImmediate(resolve));
  answer = (stream) => {
    stream.headers(OK);
    stream.data(Buffer.from('0000000002ffff', 'hex'));
  };
  expect(await call()).toEqual([13, expect.stringContaining('cannot decode the response')]);
  waiting[0]!.headers(OK);
  waiting[0]!.data(Buffer.alloc(5));
  waiting[0]!.end({ fields: ['grpc-status', '0'] });
  expect(await other).toBe(0);
});

test('the deadline also applies while a call is queued for a stream', async () => {
  concurrentStreamsMax = 1;
  client = await connect();
  // After the first response, the client knows the server's stream limit.
  answer = (stream) => stream.end(OK, ['grpc-status', '5']);
  await call();
  answer = () => {};
  const first = call();
  expect(await Promise.all([call({ timeoutMs: 20 }), call({ timeoutMs: 20 })])).toEqual(
    Array(2).fill([4, 'context deadline exceeded']),
  );
  client.close();
  expect(await first).toEqual([14, 'the connection to the server is closed']);
});

test('sends metadata with lower-case names, and rejects invalid headers', async () => {
  client = await connect();
  let received: HeaderList = [];
  answer = (stream, headers) => {
    received = headers;
    stream.end(OK, ['grpc-status', '5', 'grpc-message', 'heard']);
  };
  expect(await call({ metadata: ['HasLeader', 'true'] })).toEqual([5, 'heard']);
  expect(received).toEqual(expect.arrayContaining(['hasleader', 'true']));
  for (const metadata of [['a', 'b\nc: d'], ['a', '日'], ['a b', 'c'], ['a'], [':path', '/x'], ['connection', 'x']])
    expect(await call({ metadata })).toEqual(['TypeError', expect.stringContaining('metadata: expected')]);
  expect(await call({ timeoutMs: Number.NaN })).toEqual(['TypeError', expect.stringContaining('timeoutMs')]);
});
