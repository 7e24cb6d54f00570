import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { PassThrough, pipeline, Readable } from 'node:stream';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { idempotency } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { afterEach, describe, expect, test } from 'vitest';

const open: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of open.splice(0)) await close();
});

describe('a request without a complete response', () => {
  /** Resolves when the last response closes. The handler itself does not listen for that event. */
  let closed: Promise<unknown>;
  const served = async (handle: (response: ServerResponse, count: number) => void): Promise<string> => {
    const answering = idempotency(memory(), { sender: () => '' });
    let count = 0;
    const server = createServer((request, response) => {
      closed = once(response, 'close');
      void answering(request, response, () => handle(response, ++count));
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    open.push(() => new Promise((resolve) => server.close(resolve)));
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  };
  const headers = { 'idempotency-key': 'a', connection: 'close' };

  test('is not executed again if it paid before the file for its response turned out to be missing', async () => {
    let paid = 0;
    const url = await served((response) => {
      paid += 1;
      pipeline(createReadStream('/nowhere/receipt.pdf'), response, () => {});
    });
    await expect(fetch(url, { method: 'POST', headers })).rejects.toThrow();
    const again = await fetch(url, { method: 'POST', headers });
    expect([again.status, await again.json(), paid]).toMatchObject([
      500,
      { title: 'The first request was interrupted' },
      1,
    ]);
  });

  test.each<[string, (response: ServerResponse) => void]>([
    ['destroyed the response', (response) => void response.destroy()],
    ['failed, which makes Express close the connection', (response) => void response.req.socket.destroy()],
  ])('is not executed again if its response had started before its handler %s', async (_how, fail) => {
    let count = 0;
    const url = await served((response, times) => {
      count = times;
      response.write('paid');
      fail(response);
    });
    await expect(fetch(url, { method: 'POST', headers }).then((answer) => answer.text())).rejects.toThrow();
    const again = await fetch(url, { method: 'POST', headers });
    expect([again.status, await again.json(), count]).toMatchObject([
      500,
      { title: 'The first request was interrupted' },
      1,
    ]);
  });

  test('is not executed again if its client disconnected and its handler never ended the response', async () => {
    let begun = (): void => {};
    const url = await served((response, count) => void (count === 1 ? begun() : response.end(`${count}`)));
    const client = new AbortController();
    begun = () => client.abort();
    await expect(fetch(url, { method: 'POST', headers, signal: client.signal })).rejects.toThrow();
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    let answer = await fetch(url, { method: 'POST', headers });
    for (let attempts = 0; answer.status === 409 && attempts < 100; attempts++) {
      await setTimeout(20);
      collect();
      answer = await fetch(url, { method: 'POST', headers });
    }
    expect([answer.status, await answer.json()]).toMatchObject([500, { title: 'The first request was interrupted' }]);
  });

  /** Disconnects after the first chunk, and retries once the server has noticed. */
  async function retried(handle: (response: ServerResponse) => void): Promise<Response> {
    const url = await served(handle);
    const client = new AbortController();
    await fetch(url, { method: 'POST', headers, signal: client.signal });
    client.abort();
    await closed;
    await setImmediate();
    return fetch(url, { method: 'POST', headers });
  }

  test('counts as complete if its client disconnected after the last declared byte', async () => {
    const again = await retried((response) => {
      const file = new PassThrough();
      file.pipe(response.setHeader('content-length', 4));
      file.write('paid');
    });
    expect([again.status, await again.text()]).toEqual([200, 'paid']);
  });

  test.each([
    [200, 500],
    [201, 201],
    [204, 204],
  ])('that ends with an empty %d after its client has disconnected is replayed as %d', async (status, repeated) => {
    const client = new AbortController();
    const url = await served((response) => {
      response.statusCode = status;
      response.on('close', () => {
        // Imitate express-session.
        if (status === 204) response.write('');
        response.end();
      });
      client.abort();
    });
    await expect(fetch(url, { method: 'POST', headers, signal: client.signal })).rejects.toThrow();
    await closed;
    await setImmediate();
    expect((await fetch(url, { method: 'POST', headers })).status).toBe(repeated);
  });

  test.each<[string, number, (response: ServerResponse) => void]>([
    ['stands still', 500, (response) => void Readable.from(['pa', 'i', 'd']).pipe(response)],
    ['is destroyed, as by sendFile', 500, (response) => void new PassThrough().destroy().pipe(response)],
    [
      'delivers all declared bytes in one chunk',
      200,
      (response) => void new PassThrough().end('paid').pipe(response.setHeader('content-length', 4)),
    ],
  ])(
    'is not left in progress by a stream that is piped after its client has disconnected, and %s',
    async (_how, status, pipe) => {
      const client = new AbortController();
      // Keep references, so that the responses are not garbage-collected.
      const kept: ServerResponse[] = [];
      const url = await served((response) => {
        kept.push(response);
        void closed.then(() => pipe(response));
        client.abort();
      });
      await expect(fetch(url, { method: 'POST', headers, signal: client.signal })).rejects.toThrow();
      await expect
        .poll(async () => (await fetch(url, { method: 'POST', headers })).status, { timeout: 10_000 })
        .toBe(status);
      expect(kept).toHaveLength(1);
    },
  );

  /** Writes three rows. The client disconnects before the second. */
  async function writeRows(response: ServerResponse, hasLeft: () => boolean): Promise<void> {
    response.write('first,');
    await closed;
    response.write('second,');
    response.end(hasLeft() ? '' : 'third');
  }

  test.each<[string, (response: ServerResponse) => void]>([
    ['its handler stopped as a result', (response) => void response.on('close', () => response.end())],
    ['a stream stopped as a result', (response) => void new PassThrough().pipe(response)],
    ['a write failed', (response) => void closed.then(() => response.write('id', () => response.end()))],
    ['its handler wrote a final message', (response) => void response.on('close', () => response.end('stopped'))],
    ['its handler checked the response', (response) => void writeRows(response, () => response.destroyed)],
    ['its handler checked the socket', (response) => void writeRows(response, () => response.req.socket.destroyed)],
  ])('counts as interrupted if its client disconnected midway, and %s', async (_how, handle) => {
    const again = await retried((response) => {
      response.write('pa');
      handle(response);
    });
    expect([again.status, await again.text()]).toEqual([
      500,
      expect.stringContaining('The first request was interrupted'),
    ]);
  });

  test('counts as interrupted if its handler stopped before the first chunk', async () => {
    const again = await retried((response) => response.on('close', () => response.end()).flushHeaders());
    expect(again.status).toBe(500);
  });

  test('is replayed in full if its handler continued after its client disconnected midway', async () => {
    const again = await retried((response) => void writeRows(response, () => false));
    expect([again.status, await again.text()]).toEqual([200, 'first,second,third']);
  });

  test('counts as interrupted if its response was shorter than its Content-Length', async () => {
    const url = await served((response) => void response.writeHead(200, { 'content-length': 4 }).end('pa'));
    await expect(fetch(url, { method: 'POST', headers }).then((answer) => answer.text())).rejects.toThrow();
    expect((await fetch(url, { method: 'POST', headers })).status).toBe(500);
  });

  test.each<[string, (response: ServerResponse) => void]>([
    ['a body of an invalid type', (response) => void response.end({ paid: true })],
    ['an unknown encoding', (response) => void response.end('paid', 'morse' as never)],
    ['an invalid status code', (response) => void Object.assign(response, { statusCode: 42 }).end('paid')],
  ])('can still get an error response after its handler tried %s', async (_what, mistake) => {
    const url = await served((response) => {
      try {
        mistake(response);
      } catch {
        Object.assign(response, { statusCode: 500, statusMessage: 'Failed' }).end('something went wrong');
      }
    });
    for (const _ of [1, 2]) {
      const answer = await fetch(url, { method: 'POST', headers });
      expect([answer.status, await answer.text()]).toEqual([500, 'something went wrong']);
    }
  });

  test('is not executed again while its handler is still running, even if its client has disconnected', async () => {
    let finish = (): void => {};
    let begun = (): void => {};
    const url = await served((response, count) => {
      finish = () => response.end(`${count}`);
      begun();
    });
    const client = new AbortController();
    begun = () => client.abort();
    await expect(fetch(url, { method: 'POST', headers, signal: client.signal })).rejects.toThrow();
    await setTimeout(50);
    expect((await fetch(url, { method: 'POST', headers })).status).toBe(409);
    finish();
    await setTimeout(50);
    expect(await (await fetch(url, { method: 'POST', headers })).text()).toBe('1');
  });
});
