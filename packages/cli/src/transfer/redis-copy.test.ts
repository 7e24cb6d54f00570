import { expect, test } from 'vitest';
import { type Argument, type RedisConnection, RedisReplyError } from './redis-connection.ts';
import { copyRedis } from './redis-copy.ts';

const connection = (ask: (...words: readonly Argument[]) => unknown): RedisConnection =>
  ({ ask: async (...words: readonly Argument[]) => ask(...words) }) as unknown as RedisConnection;

/**
 * Copies one set and returns the commands sent to the target. The first `late` transactions fail because a replica is
 * slow.
 */
async function written(size: number, leftMs: number, late: number = 0): Promise<string[]> {
  const answers: Readonly<Record<string, unknown>> = {
    SCAN: ['0', [Buffer.from('key')]],
    TYPE: 'set',
    PTTL: leftMs,
    SMEMBERS: Array.from({ length: size }, (_, at) => Buffer.from(String(at))),
  };
  const commands: string[] = [];
  let failures = 0;
  const target = connection((name) => {
    if (name !== 'CONFIG') commands.push(String(name));
    if (name === 'EXEC' && failures++ < late) throw new Error('ERR 1 of 2 processes have it');
    return [];
  });
  const source = connection((name) => answers[String(name)]);
  await copyRedis({ source, target, prefix: '', signal: new AbortController().signal, progress() {} });
  return commands;
}

test('preserves expiry, and skips a key that is about to expire', async () => {
  expect(await written(1, -1)).toEqual(['MULTI', 'DEL', 'SADD', 'EXEC']);
  expect(await written(1, 1)).toEqual(['MULTI', 'DEL', 'SADD', 'PEXPIRE', 'EXEC']);
  expect(await written(1, 0)).toEqual([]);
});

test('copies a key whose type changes while it is read', async () => {
  const types = ['hash', 'string'];
  const source = connection((name) => {
    if (name === 'GET') throw new RedisReplyError('redis://old:6379', 'WRONGTYPE Operation against a key');
    const answers: Record<string, unknown> = { SCAN: ['0', [Buffer.from('key')]], PTTL: -1 };
    return name === 'TYPE'
      ? types.pop()
      : name === 'HGETALL'
        ? [Buffer.from('f'), Buffer.from('v')]
        : answers[String(name)];
  });
  const { signal } = new AbortController();
  expect(await copyRedis({ source, target: undefined, prefix: '', signal, progress() {} })).toMatchObject({ keys: 1 });
});

test('writes a key with very many elements in parts', async () => {
  expect(new Set(await written(20_000, 1000))).toEqual(new Set(['DEL', 'SADD', 'PEXPIRE']));
});

test('sets the expiry after every part of a large key', async () => {
  expect((await written(20_000, 1000)).join(' ')).not.toMatch(/SADD(?! PEXPIRE)/);
});

test.each([
  [[-1, 5000], 0, [['hash with fields that expire', 1]]],
  [[-1, -1], 1, []],
  [new RedisReplyError('redis://old', "ERR unknown command 'HPTTL', with args beginning with: 'NOPERM'"), 1, []],
])('handles a hash for which HPTTL returns %o', async (HPTTL, keys, left) => {
  const HGETALL = ['name', 'ann', 'code', '1234'].map((each) => Buffer.from(each));
  const answers: Readonly<Record<string, unknown>> = {
    SCAN: ['0', [Buffer.from('key')]],
    TYPE: 'hash',
    PTTL: -1,
    HGETALL,
    HPTTL,
  };
  const source = connection((name) =>
    answers[name as string] instanceof Error ? Promise.reject(HPTTL) : answers[name as string],
  );
  const copied = await copyRedis({
    source,
    target: undefined,
    prefix: '',
    signal: new AbortController().signal,
    progress() {},
  });
  expect([copied.keys, [...copied.left]]).toEqual([keys, left]);
});

test('fails if the user may not run HPTTL', async () => {
  const answers: Readonly<Record<string, unknown>> = {
    SCAN: ['0', ['key']],
    TYPE: 'hash',
    PTTL: -1,
    HGETALL: ['code', '1'],
  };
  const source = connection((name) =>
    name === 'HPTTL' ? Promise.reject(new RedisReplyError('redis://old', 'NOPERM hpttl')) : answers[name as string],
  );
  await expect(
    copyRedis({ source, target: undefined, prefix: '', signal: new AbortController().signal, progress() {} }),
  ).rejects.toThrow('NOPERM');
});

test('retries a key when a replica was slow', async () => {
  expect((await written(1, -1, 1)).join(' ')).toBe('MULTI DEL SADD EXEC MULTI DEL SADD EXEC');
});
