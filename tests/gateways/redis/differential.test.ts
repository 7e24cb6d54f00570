/** Sends random commands to a real Redis and to a Quorate node, and compares the replies byte for byte. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { startRedisGateway } from '@quorate/gateways/redis';
import type { SeededStream } from '@quorate/sim/random';
import { World } from '@quorate/sim/world';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { program } from '../../servers/own-server.fixture.ts';

const redis = program('redis-server');
if (redis === undefined) console.warn('skipped: redis-server is not installed');

const ROUNDS = 100;
const COMMANDS = 200;
const CLOCKS_APART_MS = 10;

/**
 * Command templates. Single letters are replaced by random values: k key, m member or field, v string, n integer, i
 * index, f score, g fraction. In the key `lex`, all scores are equal.
 */
const SHAPES = `
SET k v|SET k n|GET k|GETSET k v|GETDEL k|STRLEN k|APPEND k v|INCR k|DECR k|INCRBY k n|DECRBY k n|MGET k k|MSET k v k n
HSET k m v|HSET k m n m v|HGET k m|HMGET k m m|HLEN k|HEXISTS k m|HDEL k m m|HINCRBY k m n|HGETALL k|HKEYS k|HVALS k
SADD k m m|SREM k m m|SISMEMBER k m|SMISMEMBER k m m|SCARD k|SMEMBERS k|SUNION k k|SINTER k k|SDIFF k k
ZADD k f m|ZADD k f m f m|ZINCRBY k f m|ZREM k m|ZSCORE k m|ZCARD k|ZCOUNT k f f|ZRANK k m|ZREVRANK k m|ZRANGE k i i|ZRANGE k i i WITHSCORES
ZRANGE k f f BYSCORE|ZREVRANGE k i i WITHSCORES|ZRANGEBYSCORE k (f f WITHSCORES LIMIT 0 2|ZREVRANGEBYSCORE k f f|ZRANGEBYSCORE k 0 5 REV|ZREVRANGE k 0 -1 BYSCORE|ZREMRANGEBYSCORE k f f|ZREMRANGEBYRANK k i i
LPUSH k v v|RPUSH k v v|LPUSHX k v|RPUSHX k v|LPOP k|RPOP k|LPOP k 2|LLEN k|LRANGE k i i|LINDEX k i|LSET k i v|LREM k i v|LTRIM k i i
GETRANGE k i i|SUBSTR k i i|SETRANGE k n v|SETRANGE k 3 v|INCRBYFLOAT k g|GETEX k|GETEX k EX 100|GETEX k PERSIST|SET k v XX|SET k v XX GET|SET k v EX 100 GET
SETBIT k i 1|SETBIT k 3 1|SETBIT k 12 1|SETBIT k 12 0|SETBIT k 9 2|GETBIT k 3|GETBIT k i|BITCOUNT k|BITCOUNT k i i|BITCOUNT k i i BIT|BITPOS k 1|BITPOS k 0|BITPOS k 0 i|BITPOS k 1 i i|BITPOS k 0 i i BIT
BITOP AND k k k|BITOP OR k k k|BITOP XOR k k k|BITOP NOT k k|BITOP NOT k k k|HSTRLEN k m|HINCRBYFLOAT k m g|HRANDFIELD k 0|HRANDFIELD k 9|HRANDFIELD k 9 WITHVALUES|HSCAN k 0 COUNT 100|HSCAN k 0 COUNT 100 MATCH x*
SMOVE k k m|SUNIONSTORE k k k|SINTERSTORE k k k|SDIFFSTORE k k k|SINTERCARD 2 k k|SINTERCARD 2 k k LIMIT 1|SRANDMEMBER k 9|SPOP k 9|SSCAN k 0 COUNT 100
ZMSCORE k m m|ZADD k XX CH f m f m|ZADD k CH f m|ZADD k INCR f m|ZADD k XX INCR f m|ZPOPMIN k|ZPOPMAX k|ZPOPMIN k 2|ZPOPMAX k 2|ZRANDMEMBER k 9|ZSCAN k 0 COUNT 100
ZADD lex 0 m 0 m|ZRANGEBYLEX lex [m [m|ZRANGEBYLEX lex - (m|ZREVRANGEBYLEX lex + [m LIMIT 0 2|ZLEXCOUNT lex - +|ZREMRANGEBYLEX lex [m [m|ZRANGE lex - + BYLEX REV|ZRANGE k f f BYSCORE REV LIMIT 1 2|ZRANGE k i i REV WITHSCORES
ZUNION 2 k k WITHSCORES|ZINTER 2 k k WEIGHTS 2 -1 WITHSCORES|ZDIFF 2 k k WITHSCORES|ZUNIONSTORE k 2 k k AGGREGATE MAX|ZINTERSTORE k 2 k k AGGREGATE MIN|ZDIFFSTORE k 2 k k|ZINTERCARD 2 k k LIMIT 1|ZRANGESTORE k k i i|ZRANGE k i i LIMIT 0 1
LINSERT k BEFORE v v|LINSERT k AFTER v v|LPOS k v|LPOS k v RANK -1|LPOS k v COUNT 0|LPOS k v RANK 2 COUNT 1 MAXLEN 3|LMOVE k k LEFT RIGHT|LMOVE k k RIGHT RIGHT|LMOVE k k LEFT LEFT|RPOPLPUSH k k|LPOP k 0
RENAME k k|COPY k k|COPY k k REPLACE|TOUCH k k|PEXPIREAT k 4000000000000 GT|EXPIRE k 1000 NX|EXPIRE k 1000 NX NX|EXPIRE k 500 LT|EXPIRE k 500 XX|EXPIRE k 5 NX XX|SCAN 0 COUNT 100|SCAN 0 COUNT 100 TYPE list MATCH [ab]|EXPIRE k -1
DEL k|DEL k k|EXISTS k k|TYPE k|PERSIST k|TTL k|EXPIRE k 1000|KEYS k|KEYS *|DBSIZE|ECHO v|GET|SET k|NONE k|SET k v EX 0|SET k v KEEPTTL
MULTI|MULTI|EXEC|EXEC|EXEC|DISCARD|UNWATCH
`
  .trim()
  .split(/[\n|]/);

/** Commands whose replies have no defined order. */
const UNORDERED = /^(SMEMBERS|SUNION|SINTER|SDIFF|HKEYS|HVALS|HGETALL|KEYS|HRANDFIELD|SRANDMEMBER|ZRANDMEMBER|SPOP)/;
/** Commands that reply with a cursor and an unordered list. */
const SCANS = /^[HSZ]?SCAN/;

class Line {
  readonly #socket: Socket;
  #replyText = '';
  #wake: () => void = () => {};

  constructor(port: number) {
    this.#socket = connect(port, '127.0.0.1');
    this.#socket.setEncoding('latin1');
    this.#socket.on('data', (text: string) => {
      this.#replyText += text;
      this.#wake();
    });
  }

  /** Sends the commands and returns their raw replies. */
  async ask(commands: readonly string[]): Promise<string[]> {
    this.#socket.write(commands.map((command) => `${command}\r\n`).join(''));
    for (;;) {
      const answers = answersIn(this.#replyText);
      if (answers.length < commands.length) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      this.#replyText = '';
      return answers;
    }
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** Returns the complete replies in the received text. */
function answersIn(replyText: string): string[] {
  const answers: string[] = [];
  for (let at = 0; ;) {
    const end = endOf(replyText, at);
    if (end === undefined) return answers;
    answers.push(replyText.slice(at, end));
    at = end;
  }
}

/** Returns the end of the reply that starts at `at`, or undefined if it is incomplete. */
function endOf(replyText: string, at: number): number | undefined {
  const line = replyText.indexOf('\r\n', at);
  if (line < 0) return undefined;
  const count = Number(replyText.slice(at + 1, line));
  if (replyText[at] === '$')
    return count < 0 ? line + 2 : replyText.length < line + 4 + count ? undefined : line + 4 + count;
  let end: number | undefined = line + 2;
  if (replyText[at] === '*') for (let i = 0; i < count && end !== undefined; i++) end = endOf(replyText, end);
  return end;
}

function drawn(shape: string, random: SeededStream): string {
  const of: Readonly<Record<string, () => string>> = {
    k: () => random.pick(['a', 'b', 'c']),
    m: () => random.pick(['x', 'y', 'z', '"x y"']),
    v: () => random.pick(['one', 'two', '7', '""']),
    n: () => String(random.below(20) - 5),
    i: () => String(random.below(7) - 3),
    g: () => random.pick(['0.1', '2.5', '-3', '1e5']),
    f: () => random.pick(['1', '2.5', '-3', '0.1', 'inf', '1e20', '7']),
  };
  return shape.replace(/(?<=[ (])[kmvnifg](?= |$)/g, (letter) => of[letter]!());
}

const codeAlone = (line: string): string => (line.startsWith('-') ? line.split(' ', 1)[0]! : line);

/**
 * Normalises a reply. Errors are compared by code only, because some Redis messages name features that Quorate lacks.
 */
function comparable(command: string, answer: string): string {
  if (answer.startsWith('-')) return codeAlone(answer);
  // Before version 7.2, Redis formats 0.1 as 0.10000000000000001.
  const rounded = answer.replace(/\$\d+\r\n(-?\d+\.\d+)/g, (_, text) => String(Number(text)));
  if (SCANS.test(command)) return rounded.split('\r\n').sort().join();
  if (command.startsWith('Z') && !UNORDERED.test(command)) return rounded;
  // The reply of EXEC may contain unordered lists.
  if (command === 'EXEC') return rounded.split('\r\n').map(codeAlone).sort().join();
  if (!UNORDERED.test(command)) return answer;
  const items = answer.split('\r\n').slice(1);
  const size = /^HGETALL|WITHVALUES/.test(command) ? 4 : 2;
  const parts = Array.from({ length: Math.floor(items.length / size) }, (_, i) =>
    items.slice(i * size, (i + 1) * size).join(),
  );
  return parts.sort().join('|');
}

/**
 * Repeats a round until it fits within one rounding interval of `TTL`. `TTL` rounds to seconds and the two servers
 * never reply at the same instant, so a slower round could differ for timing alone. The decision to repeat does not
 * depend on the replies.
 */
async function withinOneTick<T>(play: () => Promise<T>): Promise<T> {
  for (;;) {
    const from = Date.now() - CLOCKS_APART_MS;
    const answers = await play();
    const to = Date.now() + CLOCKS_APART_MS;
    if (to - from < 500 && Math.round(from / 1000) === Math.round(to / 1000)) return answers;
  }
}

describe.skipIf(redis === undefined)('the Redis port', () => {
  let server: ChildProcess;
  let theirs: Line;
  let ours: Line;
  let ports: readonly [theirs: number, ours: number];
  const closing: (() => Promise<unknown>)[] = [];

  beforeAll(async () => {
    const [port] = (await freePorts(1)) as [number];
    server = spawn(redis!, ['--port', String(port), '--bind', '127.0.0.1', '--save', '', '--appendonly', 'no']);
    for await (const text of server.stdout!) if (String(text).includes('Ready to accept connections')) break;
    const env = createNodeEnv({ log: { level: 'error' } });
    const node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds: [] });
    const gateway = await startRedisGateway(env, node, { host: '127.0.0.1', port: 0 });
    theirs = new Line(port);
    ours = new Line(gateway.address.port);
    ports = [port, gateway.address.port];
    closing.push(
      () => gateway.close(),
      () => node.stop(),
      async () => env[Symbol.dispose](),
    );
  });

  afterAll(async () => {
    theirs?.close();
    ours?.close();
    for (const close of closing) await close();
    server?.kill();
    if (server !== undefined && server.exitCode === null) await once(server, 'exit');
  });

  test('gives the same replies as Redis', async () => {
    const random = new World({ seed: 7n }).stream('commands');
    const differences = new Map<string, object>();
    for (let round = 0; round < ROUNDS; round++) {
      const commands = [
        'DEL a b c lex',
        ...Array.from({ length: COMMANDS }, () => drawn(random.pick(SHAPES), random)),
        'DISCARD',
      ];
      const [expected, found] = await withinOneTick(() => Promise.all([theirs.ask(commands), ours.ask(commands)]));
      const at = commands.findIndex(
        (command, i) => comparable(command, expected[i]!) !== comparable(command, found[i]!),
      );
      // Report only the first difference, because later ones may follow from it.
      if (at < 0) continue;
      const story = commands.slice(Math.max(0, at - 10), at + 1);
      differences.set(commands[at]!.split(' ', 1)[0]!, { story, redis: expected[at], here: found[at] });
    }
    expect([...differences.values()]).toEqual([]);
  });

  test('describes its commands as Redis does', async () => {
    const [redis, here] = ports.map((port) => new Redis(port)) as [Redis, Redis];
    const names = ((await here.call('COMMAND', 'LIST')) as string[]).filter((name) => !NEWER.includes(name));
    const [expected, found] = await Promise.all(
      [redis, here].map(async (client) => {
        const entries = (await client.call('COMMAND', 'INFO', ...names)) as (unknown[] | null)[];
        // Compare the name, the arity and the key positions.
        return entries.map((entry) => entry && [...entry.slice(0, 2), ...entry.slice(3, 6), isReading(entry)]);
      }),
    );
    const differences = found!.filter(
      (entry, at) => expected![at] !== null && JSON.stringify(entry) !== JSON.stringify(expected![at]),
    );
    expect(differences).toEqual([]);
    redis.disconnect();
    here.disconnect();
  });
});

/** Commands that accept more arguments than the installed Redis does, or whose key positions depend on a subcommand. */
const NEWER: readonly string[] = ['zrank', 'zrevrank', 'object', 'memory'];

const isReading = (entry: readonly unknown[]): boolean => (entry[2] as string[]).includes('readonly');
