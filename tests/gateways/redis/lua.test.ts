/**
 * Runs generated Lua scripts on a real Redis and on a Quorate node. Both must return the same value or both fail,
 * unless
 * Quorate rejects a construct by name. Set `LUA_SEED` and `LUA_SCRIPTS` for other or longer runs.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { SeededStream } from '@quorate/sim/random';
import { World } from '@quorate/sim/world';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { program } from '../../servers/own-server.fixture.ts';
import { MemoryCore } from '../memory-core.fixture.ts';
import { type RedisNodes, startRedisNodes } from './nodes.fixture.ts';

const redisServer = program('redis-server');
const SEED = BigInt(process.env['LUA_SEED'] ?? 1);
const SCRIPTS = Number(process.env['LUA_SCRIPTS'] ?? 1500);
/** The errors with which the subset rejects what Redis accepts. */
const REJECTIONS = /not supported|cannot be converted|does not fit in|nil between its items|must be at least 1/;

const NUMERALS = [
  ...[
    '0',
    '1',
    '2',
    '3',
    '7',
    '10',
    '255',
    '0.5',
    '.25',
    '3.',
    '0.1',
    '1e3',
    '1E-5',
    '0.0001',
    '1e14',
    '1e15',
    '1e100',
  ],
  ...['0x10', '0XfF', '0x1p4', '99999999999999.5', '123456789012345', '100000000000005', '1234567890123.25', '5e-324'],
  ...['1766700000123', '9007199254740993', '2147483648', '1e308', '1e999', '3.14159265358979'],
];
const STRINGS = [
  ...NUMERALS,
  ...[
    '',
    ' ',
    'abc',
    'Hello',
    'z',
    '\xe9\xff',
    'Infinity',
    '-INF',
    'infinit',
    'NaN',
    'nan(1)',
    '-0',
    '+5',
    '- 5',
    '--5',
  ],
  ...[' 12 ', '\t7\n', '7\xa0', '10\0x', '\x001', '1e', '1e+', '.', '1.2.3', '0x', '-0x1A', '0x.8', '0x1.8p1', '0x1p'],
  ...['0x1fffffffffffff8', '0b11', '0o7', '1_000', '1,5', '12px', '007', 'ffffffffffffffffff', '-1', '-2.5', 'null'],
];

/**
 * A grammar. `<n>` is a number, `<s>` a string, `<i>` a small integer, `<t>` a table, `<v>` any value and `<b>` a
 * block.
 * Beyond a certain depth, only the first three alternatives of a rule are used.
 */
const GRAMMAR: Readonly<Record<string, readonly string[]>> = {
  i: ['1', '2', '3', '0', '-1', '-2', '5', '1.5', '-9', '"2"'],
  n: [
    ...[
      '<numeral>',
      'x',
      '<numeral>',
      '(tonumber(<s>) or 4)',
      '(tonumber(<s>, <base>) or 4)',
      '#<s>',
      '#<t>',
      '(- <n>)',
    ],
    ...['(<n> + <n>)', '(<n> - <n>)', '(<n> * <n>)', '(<n> / <n>)', '(<n> % <n>)', '(<s> * 1)', '(<whole> ^ <whole>)'],
    ...['math.floor(<n>)', 'math.ceil(<n>)', 'math.abs(<n>)', 'math.min(<n>, <n>)', 'math.max(<n>, <n>, <n>)'],
    ...['math.huge', 'math.pi', 'string.len(<s>)', '(<n> + <n> * <n> - <n> / <n>)'],
  ],
  s: [
    ...['<argv>', '<literal>', 's', 'tostring(<n>)', 'tostring(<v>)', '(<s> .. <s>)', '(<n> .. "")', 'type(<v>)'],
    ...[
      'string.sub(<s>, <i>)',
      'string.sub(<s>, <i>, <i>)',
      'string.upper(<s>)',
      'string.lower(<s>)',
      '[[\r\na\r\nb]]',
    ],
  ],
  t: [
    't',
    'ARGV',
    '{}',
    '{<v>, <v>, <v>}',
    '{<n>, unpack(<t>)}',
    '{<s>, [1] = <n>, k = <v>}',
    '{unpack(<t>, <i>, <i>)}',
  ],
  v: [
    ...[
      '<n>',
      '<s>',
      'nil',
      'true',
      'false',
      '(<t>)[<i>]',
      '(<n> < <n>)',
      '(<n> >= <n>)',
      '(<s> <= <s>)',
      '(<v> == <v>)',
    ],
    ...[
      '(<v> ~= <v>)',
      '(not <v>)',
      '(<v> and <v> or <v>)',
      'tonumber(<v>)',
      '(<s>).err',
      'redis.call("get", KEYS[1])',
    ],
  ],
  b: [
    ...['x = <n>', 's = <s>', 'table.insert(t, <s>)', '<b> <b>', 'table.insert(t, <i>, <n>)', 't[<i>] = <v>'],
    ...['x, s, x = <n>, <s>, <n>', 'do local x, y = <n> <b> end', 'if <v> then <b> elseif <v> then <b> else <b> end'],
    ...['for i = <i>, <i> do x = x + i <b> end', 'for i = <i>, <i>, -0.7 do s = s .. i if <v> then break end end'],
    ...['for i = 1, <i>, 0 do x = i break end', 'for i, v in ipairs(<t>) do s = s .. i .. type(v) end'],
    ...['for _ in pairs(<t>) do x = x + 1 end', 'while #s < 9 do s = s .. "ab" end', 'redis.call("set", KEYS[1], <s>)'],
    ...['redis.call("set", KEYS[1], <n>) x = tonumber(redis.call("get", KEYS[1])) redis.call("del", KEYS[1])'],
  ],
  result: [
    ...[
      '{tostring(x), s, t}',
      '{tostring(<n>), tostring(x), s}',
      '{<s>, <v>, s}',
      'tostring(<n>)',
      '<n>',
      '<v>',
      '<t>',
    ],
    ...['redis.status_reply(<n>)', 'tostring(tonumber(<argv>))', 'tostring(tonumber(<argv>, <base>))'],
  ],
  base: ['2', '8', '16', '10', '36', '16.5'],
  whole: ['2', '10', '5', '3', '23', '(-3)', '(-5)', '64'],
  argv: ['ARGV[1]', 'ARGV[2]', 'ARGV[3]'],
  // Lua 5.1 gives the constants 0 and -0 one slot, so which of them a script sees depends on its compiler.
  numeral: NUMERALS.map((numeral) => (numeral === '0' ? '(#"")' : numeral)),
  literal: STRINGS.map(
    (text) => `"${text.replace(/[^ -~]/g, (byte) => `\\${`${byte.charCodeAt(0)}`.padStart(3, '0')}`)}"`,
  ),
};

const pick = <T>(random: SeededStream, choices: readonly T[]): T => choices[random.below(choices.length)]!;

function expand(random: SeededStream, template: string, depth: number): string {
  return template.replace(/<([a-z]+)>/g, (_, name: string) => {
    const rule = GRAMMAR[name]!;
    return expand(random, pick(random, depth > 3 && name.length === 1 ? rule.slice(0, 3) : rule), depth + 1);
  });
}

describe.skipIf(redisServer === undefined)('Lua scripts', () => {
  const core = new MemoryCore();
  let server: ChildProcess;
  let nodes: RedisNodes;
  let clients: readonly Redis[];

  beforeAll(async () => {
    const [port] = await freePorts(1);
    // Redis compares strings by its locale.
    const options = { stdio: 'ignore', env: { ...process.env, LC_ALL: 'C' } } as const;
    server = spawn(redisServer!, ['--port', String(port), '--bind', '127.0.0.1', '--save', ''], options);
    nodes = await startRedisNodes(1, core.core);
    const settings = { host: '127.0.0.1', stringNumbers: true, maxRetriesPerRequest: null };
    clients = [nodes.ports[0]!, port!].map((port) => new Redis({ ...settings, port }).on('error', () => {}));
  });

  afterAll(async () => {
    for (const client of clients) client.disconnect();
    server.kill('SIGKILL');
    await nodes[Symbol.asyncDispose]();
    core[Symbol.dispose]();
  });

  const printable = (reply: unknown): unknown =>
    Array.isArray(reply) ? reply.map(printable) : Buffer.isBuffer(reply) ? reply.toString('latin1') : reply;

  test(`return what Redis returns (seed ${SEED})`, async () => {
    const random = new World({ seed: SEED }).stream('lua');
    const differences: unknown[] = [];
    let agreed = 0;
    for (let at = 0; at < SCRIPTS && differences.length < 8; at++) {
      const script = expand(random, 'local x, s, t = 6, "s", {4, "5"} <b> return <result>', 0);
      const argv = [1, 2, 3].map(() => pick(random, STRINGS));
      const args = [script, 1, `consistent:${at}`, ...argv.map((text) => Buffer.from(text, 'latin1'))];
      const [ours, theirs] = await Promise.all(
        clients.map((client) => client.callBuffer('EVAL', ...args).then(printable, (error: Error) => error)),
      );
      if (ours instanceof Error && (theirs instanceof Error || REJECTIONS.test(ours.message))) continue;
      if (!(ours instanceof Error) && JSON.stringify(ours) === JSON.stringify(theirs)) agreed += 1;
      else differences.push({ script, argv, ours: String(ours), theirs: String(theirs) });
    }
    expect(differences).toEqual([]);
    expect(agreed).toBeGreaterThan(SCRIPTS * 0.7);
  }, 300_000);
});
