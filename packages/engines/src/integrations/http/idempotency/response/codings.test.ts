import { brotliCompressSync, deflateRawSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { WebRecorder } from './web-recorder.ts';

test.each([
  ['gzip', true, gzipSync('paid')],
  ['gzip', false, Buffer.from('paid')],
  ['br', false, Buffer.from('{"paid":true}')],
  ['gzip', true, gzipSync('paid').subarray(0, -8)],
  ['GZIP', false, Buffer.from('paid')],
  ['br', false, Buffer.from('3f2a-0017')],
  ['br', true, brotliCompressSync('paid')],
  ['br', true, brotliCompressSync('')],
  ['deflate', false, Buffer.from('bezahlt: 3 €\n')],
  ['deflate', true, deflateRawSync('paid')],
  ['unknown', true, Buffer.from('paid')],
])('a Response keeps its Content-Encoding %s unless fetch has decoded it: %s', async (coding, isKept, body) => {
  const response = new Response(body, { headers: { 'content-encoding': coding } });
  const client = { left: new AbortController().signal, isWatched: false };
  const { recorded } = new WebRecorder(response, client, 1000, false);
  expect(await recorded).toMatchObject({ body, headers: isKept ? [['content-encoding', coding]] : [] });
});
