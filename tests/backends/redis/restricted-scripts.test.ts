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

/** Like a server that reads each script first, and runs none that contains `text`. */
const rejecting =
  (text: string) =>
  (script: string): string =>
    script.includes(text) ? "do return {err = 'ERR bad lua script'} end" : '';

describe.skipIf(program === undefined)('a Redis server that restricts scripts', () => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await RedisServer.start(program!);
  });
  afterAll(() => server.stop());

  function open(prelude: string | ((script: string) => string), username?: string) {
    const client = new Redis(server.port, username === undefined ? {} : { username, password: 'hush' });
    const preludeOf = typeof prelude === 'string' ? () => prelude : prelude;
    const call = client.call.bind(client) as (...all: unknown[]) => unknown;
    const restricted = (command: string, script: string, ...rest: unknown[]) =>
      call(command, command === 'eval' ? `${preludeOf(script)}\n${script}` : script, ...rest);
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
    ['struct', rejecting('struct.')],
  ])('without %s, it holds locks and is refused for queues', async (need, prelude) => {
    const shared = open(prelude);
    const lock = shared.lock('report');
    await shared.prepare();
    expect(await lock.run(() => shared.once('report', () => 'done'))).toBe('done');
    const refusal = { code: 'refused', reason: 'scripts-unsupported', message: expect.stringContaining(need) };
    await expect(shared.queue('emails').add(1)).rejects.toMatchObject(refusal);
    await expect(shared.prepare()).rejects.toMatchObject(refusal);
  });

  test('if it rejects every script, prepare() says so', async () => {
    const shared = open(rejecting(''));
    shared.lock('report');
    await expect(shared.prepare()).rejects.toMatchObject({
      reason: 'scripts-unsupported',
      message: expect.stringMatching(/scripts on this server are rejected.*bad lua script/),
    });
  });

  test('a user without scripts is refused, and one with only the keys of rate limits is not', async () => {
    await server.ask('acl', 'setuser', 'plain', 'on', '>hush', '~*', '+@all', '-@scripting');
    await server.ask('acl', 'setuser', 'limits', 'on', '>hush', '~quorate:*', '+@all');
    const [plain, limits] = [open('', 'plain'), open('', 'limits')];
    for (const shared of [plain, limits]) shared.limit('api', { perSecond: 1, burst: 1 });
    await expect(plain.prepare()).rejects.toMatchObject({
      reason: 'permission-denied',
      message: expect.stringContaining('+@scripting'),
    });
    await limits.prepare();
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
