import { expect, test } from 'vitest';
import { textToBinary } from '../data/keyspace.ts';
import { encodeReply } from './encoder.ts';
import { ErrorReply, Status, toErrorReply } from './reply.ts';

test.each([
  [new Status('of ann\r\n+of ben'), '+of ann  +of ben\r\n'],
  [new Status(textToBinary('café')), '+café\r\n'],
  [new ErrorReply(textToBinary('ERR café\n')), '-ERR café \r\n'],
  [toErrorReply(new Error('no user Zoë…')), '-ERR no user Zoë…\r\n'],
])('a status or error is encoded as one line with its bytes unchanged: %o', (reply, expected) => {
  expect(new TextDecoder().decode(Buffer.concat(encodeReply(reply, 2)))).toBe(expected);
});
