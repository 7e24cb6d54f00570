import { once } from 'node:events';
import { connect, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { answerExpress } from './express.ts';

test.each([
  ['pay 1', 'pay 1', 200],
  ['pay 1', 'pay 999', 422],
  ['', '', 200],
  ['', 'pay 1', 422],
])('over HTTP/2 and without a length, "%s" and then "%s" is answered with %i', async (first, second, status) => {
  await using shared = memory();
  const server = createServer((asked, response) => {
    void answerExpress(shared, {}, asked as never, response as never, () => asked.pipe(response));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => client.close(() => server.close()));
  const statusOf = async (body: string): Promise<number> => {
    const stream = client.request({ ':method': 'POST', 'idempotency-key': 'k' }).end(body);
    const [[headers]] = await Promise.all([once(stream, 'response'), stream.toArray()]);
    return headers[':status'];
  };
  expect([await statusOf(first), await statusOf(second)]).toEqual([200, status]);
});
