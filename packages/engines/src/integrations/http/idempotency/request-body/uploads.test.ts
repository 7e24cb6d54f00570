import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { Upload, withoutBoundary } from './uploads.ts';

async function readAs(encoding: BufferEncoding, body: string | Buffer) {
  const stream = new PassThrough().end(body);
  const read = new Upload(stream, 'text/csv').follow();
  await stream.setEncoding(encoding).toArray();
  return read();
}

test.each(['utf8', 'latin1'] as const)('a body that is read as %s is compared', async (encoding) => {
  const first = await readAs(encoding, 'änna 🙂,10');
  const isSame = (body: string) => new Upload(new PassThrough().end(body), 'text/csv').isSameAs(first!);
  expect([await isSame('änna 🙂,10'), await isSame('änna 🙂,99')]).toEqual([true, false]);
});

test('a body that was decoded with a loss of bytes is not compared', async () => {
  expect(await readAs('utf8', Buffer.of(0xe4, 0x41))).toBeUndefined();
});

test('unshifted bytes count once', async () => {
  const stream = new PassThrough().end('anna,10');
  const read = new Upload(stream, 'text/csv').follow();
  stream.unshift(stream.read(4));
  stream.read(2);
  await stream.toArray();
  expect(read()).toEqual(await readAs('utf8', 'anna,10'));
});

test.each([
  ['multipart/form-data;BOUNDARY=a1', 'a1'],
  ['multipart/form-data; charset=utf-8,boundary=a1', 'a1'],
  ['multipart/form-data; boundary="a boundary=1"', 'a boundary=1'],
  ['multipart/related; boundary=a1; start="; boundary=b"; x-boundary=c', 'a1'],
])('the boundary of %s is %s', (type, boundary) => {
  expect(withoutBoundary(`--${boundary}\r\nanna`, type)).toBe('--\r\nanna');
});
