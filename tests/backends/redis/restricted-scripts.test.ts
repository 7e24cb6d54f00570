/** Hosted services restrict scripts in ways that a real server does not, so each script is given a prelude here. */
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';

const [program] = redisPrograms();

const refusing = (condition: string): string => `local real, declared = redis, {}
for _, key in ipairs(KEYS) do declared[key] = true end
local function checked(name, ...)
  local key = ...
  if ${condition} then return {err = 'ERR not allowed here'} end
  return real.pcall(name, ...)
end
local redis = setmetatable({pcall = checked, call = function(...)
  local reply = checked(...)
  if type(reply) == 'table' and reply.err then error(reply) end
  return reply
end}, {__index = real})`;

describe.skipIf(program === undefined)('a Redis server that restricts scripts', () => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await RedisServer.start(program!);
  });
  afterAll(() => server.stop());

  function open(prelude: string) {
    const client = new Redis(server.port);
    const call = client.call.bind(client) as (...all: unknown[]) => unknown;
    const restricted = (command: string, script: string, ...rest: unknown[]) =>
      call(command, command === 'eval' ? `${prelude}\n${script}` : script, ...rest);
    const shared = redis(Object.assign(client, { call: restricted }), { onWarning() {} });
    onTestFinished(() => shared.close().finally(() => client.disconnect()));
    return shared;
  }

  test.each([
    [
      'undeclared keys',
      refusing(`string.find(tostring(key), '{', 1, true) and not declared[key] and name ~= 'publish'`),
    ],
    ['cmsgpack', 'local cmsgpack = nil'],
  ])('without %s, it holds locks and is refused for queues', async (need, prelude) => {
    const shared = open(prelude);
    const lock = shared.lock('report');
    await shared.prepare();
    expect(await lock.run(() => shared.once('report', () => 'done'))).toBe('done');
    const refusal = { code: 'refused', reason: 'scripts-unsupported', message: expect.stringContaining(need) };
    await expect(shared.queue('emails').add(1)).rejects.toMatchObject(refusal);
    await expect(shared.prepare()).rejects.toMatchObject(refusal);
  });

  test('without TIME, it carries messages and is refused for caches and locks', async () => {
    const shared = open(refusing(`name == 'time'`));
    await shared.prepare();
    await shared.channel('prices').publish(1);
    shared.cache('prices', () => 1, { freshMs: 1000 });
    await expect(shared.prepare()).rejects.toThrow('cannot call TIME');
    await expect(shared.lock('report').acquire()).rejects.toThrow('cannot call TIME');
  });
});
