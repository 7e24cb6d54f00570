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

describe('a request that is never answered', () => {
  /** Of the last response. Its handler has not listened for it. */
  let closed: Promise<unknown>;
  const served = async (handle: (response: ServerResponse, count: number) => void): Promise<string> => {
    const answering = idempotency(memory());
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

  test('is not carried out again: it had paid before the file for its answer turned out to be missing', async () => {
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
    ['has destroyed the response', (response) => void response.destroy()],
    ['has failed, for which Express cuts the connection', (response) => void response.req.socket.destroy()],
  ])('is not carried out again when its answer had begun before its handler %s', async (_how, fail) => {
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

  test('is not carried out again: its client had gone, and its handler gave the answer to nobody', async () => {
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

  /** Leaves once the first part has come, and asks again when the server has seen that. */
  async function askedAgain(handle: (response: ServerResponse) => void): Promise<Response> {
    const url = await served(handle);
    const client = new AbortController();
    await fetch(url, { method: 'POST', headers, signal: client.signal });
    client.abort();
    await closed;
    await setImmediate();
    return fetch(url, { method: 'POST', headers });
  }

  test('is whole when its client left with the last of the bytes that it was told', async () => {
    const again = await askedAgain((response) => {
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
  ])('that is ended with %d and nothing else when its client has left is repeated as %d', async (status, repeated) => {
    const client = new AbortController();
    const url = await served((response) => {
      response.statusCode = status;
      response.on('close', () => {
        // As express-session does.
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
      'has all that it said in one piece',
      200,
      (response) => void new PassThrough().end('paid').pipe(response.setHeader('content-length', 4)),
    ],
  ])(
    'is not left in progress by a stream that is piped after its client has left, and %s',
    async (_how, status, pipe) => {
      const client = new AbortController();
      // Not to be collected.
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

  /** The client leaves while the second is waited for. */
  async function writeRows(response: ServerResponse, hasLeft: () => boolean): Promise<void> {
    response.write('first,');
    await closed;
    response.write('second,');
    response.end(hasLeft() ? '' : 'third');
  }

  test.each<[string, (response: ServerResponse) => void]>([
    ['its handler stopped for that', (response) => void response.on('close', () => response.end())],
    ['a stream stopped for that', (response) => void new PassThrough().pipe(response)],
    ['a write failed', (response) => void closed.then(() => response.write('id', () => response.end()))],
    ['its handler said so', (response) => void response.on('close', () => response.end('stopped'))],
    ['its handler asked the response', (response) => void writeRows(response, () => response.destroyed)],
    ['its handler asked the socket', (response) => void writeRows(response, () => response.req.socket.destroyed)],
  ])('has broken off when its client left in the middle, and %s', async (_how, handle) => {
    const again = await askedAgain((response) => {
      response.write('pa');
      handle(response);
    });
    expect([again.status, await again.text()]).toEqual([
      500,
      expect.stringContaining('The first request was interrupted'),
    ]);
  });

  test('has broken off when its handler stopped before the first piece', async () => {
    const again = await askedAgain((response) => response.on('close', () => response.end()).flushHeaders());
    expect(again.status).toBe(500);
  });

  test('is answered in full when its handler went on after its client had left in the middle', async () => {
    const again = await askedAgain((response) => void writeRows(response, () => false));
    expect([again.status, await again.text()]).toEqual([200, 'first,second,third']);
  });

  test('has broken off when its answer was shorter than it said', async () => {
    const url = await served((response) => void response.writeHead(200, { 'content-length': 4 }).end('pa'));
    await expect(fetch(url, { method: 'POST', headers }).then((answer) => answer.text())).rejects.toThrow();
    expect((await fetch(url, { method: 'POST', headers })).status).toBe(500);
  });

  test.each<[string, (response: ServerResponse) => void]>([
    ['a body that is no text', (response) => void response.end({ paid: true })],
    ['an encoding that there is not', (response) => void response.end('paid', 'morse' as never)],
    ['a status that there is not', (response) => void Object.assign(response, { statusCode: 42 }).end('paid')],
  ])('can still be answered with an error after its handler tried %s', async (_what, mistake) => {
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

  test('is not carried out a second time while its handler still works, though its client has gone', async () => {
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
