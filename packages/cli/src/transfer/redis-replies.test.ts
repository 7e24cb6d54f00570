import { expect, test } from 'vitest';
import { RedisReplies, type RedisReply } from './redis-replies.ts';

const plain = (reply: RedisReply): unknown =>
  Buffer.isBuffer(reply) ? reply.toString() : Array.isArray(reply) ? reply.map(plain) : reply;

test('parses replies regardless of chunk boundaries', () => {
  const text = '+OK\r\n*3\r\n$4\r\na\r\nb\r\n*2\r\n:1\r\n*0\r\n$-1\r\n-ERR no\r\n*-1\r\n$0\r\n\r\n*1\r\n-ERR in\r\n';
  for (let size = 1; size < 20; size++) {
    const replies = new RedisReplies();
    const found: unknown[] = [];
    for (let at = 0; at < text.length; at += size)
      found.push(...replies.push(Buffer.from(text.slice(at, at + size))).map(plain));
    expect(found).toEqual(['OK', ['a\r\nb', [1, []], null], new Error('ERR no'), null, '', [new Error('ERR in')]]);
  }
});
