import { expect, test } from 'vitest';
import { Interpreter } from './interpreter.ts';
import { parseScript } from './parser.ts';
import { ScriptCache } from './script-cache.ts';
import { type ScriptValue, Table } from './table.ts';
import { toReply } from './values.ts';

/** Runs a script with `KEYS` a and b, and `ARGV` 7 and x. `redis.call` returns its arguments. */
async function run(source: string): Promise<unknown> {
  const interpreter = new Interpreter(async (words): Promise<ScriptValue> => Table.of(words));
  return toReply(await interpreter.run(parseScript(source), { KEYS: ['a', 'b'], ARGV: ['7', 'x'] }));
}

test.each([
  ['return 1 + 2 * 3 ^ 2 ^ 0 - -4 % 3', 5],
  ['return "a" .. 1 .. 2.5 .. [[\nb]]', 'a12.5b'],
  ['return {KEYS[1].err == nil, type(redis.pcall("get", nil).err)}', [1, 'string']],
  ['return not nil and (false or "yes")', 'yes'],
  ['return {#KEYS, ARGV[1] * 2, ARGV[1] == 7, "x" ~= ARGV[2], 3.9, nil, 1}', [2, 14, null, null, 3]],
  ['local n = 0; for i, key in ipairs(KEYS) do n = n + i end; for i = 10, 1, -3 do n = n + i end return n', 25],
  [
    'local n = 0 while true do n = n + 1 if n == 5 then break elseif n > 9 then return 0 else n = n end end return n',
    5,
  ],
  ['local t = {a = 1, ["b"] = 2} t.c = 3 local n = 0 for _, v in pairs(t) do n = n + v end return n', 6],
  ['local t = {} table.insert(t, "x") t[#t + 1] = string.sub("hello", 2, -2) return t', ['x', 'ell']],
  ['return redis.call("del", unpack(KEYS)) -- both', ['del', 'a', 'b']],
  ['if tonumber("x") then return 1 end --[[ a\ncomment ]] return math.floor(tonumber(" 2.7 "))', 2],
  ['local t = {} return t, table.insert(t, "x")', ['x']],
  ['local a, b = 1 return b == nil and type(a)', 'number'],
  ['return redis.call("set", KEYS[1], 1766700000.123456)', ['set', 'a', '1766700000.123456']],
  ['local t = {"a", "b"} table.insert(t, 1, "x") table.insert(t, 4, "y") return t', ['x', 'a', 'b', 'y']],
  ['return {tonumber("10", 16), tonumber("0xff", 16), tonumber("z", 36), tonumber("2", 2) == nil}', [16, 255, 35, 1]],
  ['return redis.call("del", unpack({"a", "b", "c", "d"}, 2, 3))', ['del', 'b', 'c']],
  ['return redis.call("del", unpack(KEYS, 2))', ['del', 'b']],
  ['return string.sub("hello", -5 / 2)', 'lo'],
  ['return string.sub("hello", 1, -9)', ''],
  ['return math.min(math.huge, 3)', 3],
  ['return {math.max(0, 0/0), math.min(100, 0/0), math.max(1, 3, 2)}', [0, 100, 3]],
  ['local t = {1} local n = 0 for _, v in ipairs(t) do n = n + 1 if n < 4 then t[n + 1] = v end end return n', 4],
  ['local t = {a = 1, b = 2, c = 3} local n = 0 for _, v in pairs(t) do t.b = nil t.c = 7 n = n + v end return n', 8],
  ['local n = 1 --[==[ a ]] comment ]==] n = n + 1\nreturn n', 2],
  ['local t = {1, 2} local i = 1 i, t[i] = 2, 9 return t', [9, 2]],
  ['local a, b, c = unpack({1, nil, 5}) return c', 5],
  ['return {#{1, nil, 5}, #{1, nil, 5, nil}, #{nil}, #{nil, 2}, #{1, 2, n = 3}}', [3, 1, 0, 2, 2]],
  ['return {tonumber("Infinity") == math.huge, tonumber("0x1.8p1"), tonumber("1\\160") == nil}', [1, 3, 1]],
  [
    'return {1e15 .. "", 0.00001 .. "", 2 ^ 53 .. "", 1234567890123.25 .. ""}',
    ['1e+15', '1e-05', '9.007199254741e+15', '1234567890123.2'],
  ],
  ['return {1, unpack(KEYS)}', [1, 'a', 'b']],
  ['return {unpack(KEYS), (unpack(ARGV))}', ['a', '7']],
  ['redis.log(redis.LOG_NOTICE, "hello") return unpack(KEYS)', 'a'],
  ['return {tonumber("-0x10"), tostring(-math.huge), tonumber("inf") == math.huge}', [-16, '-inf', 1]],
  ['return {1 <= 1, "a" >= "a", 0 / 0 <= 1, 0 / 0 >= 1}', [1, 1, null, null]],
  ['return', null],
])('%s', async (source, expected) => {
  expect(await run(source)).toEqual(expected);
});

test.each([
  ['return\n1 +', /line 2: unexpected '<eof>'/],
  ['x = 1', /assigns to the global 'x'/],
  ['return ("a"):upper()', /line 1: method calls are not supported/],
  ['return\n{} < 1', /line 2: cannot compare table with number/],
  ['return os.exit()', /os\.exit\(\) is not supported/],
  ['return constructor.constructor', /reads the global 'constructor'/],
  ['local limit = 1 if limt then return 0 end', /reads the global 'limt'/],
  ['return 1e19', /does not fit in 64 bits/],
  ['return redis.call(unpack(KEYS, 1, 1e9))', /too many results/],
  ['while true do end', /exceeds 20000 steps/],
  ['local t = "0123456789" while true do t = t .. t end', /more than 32 MB/],
  [`return ${'('.repeat(1000)}1${')'.repeat(1000)}`, /more than \d+ levels/],
  [`return 1${' + 1'.repeat(1000)}`, /more than \d+ operators in a row/],
  ["error(redis.error_reply('-LIMIT reached'))", /^LIMIT reached/],
  ["error(redis.error_reply('nope'))", /^ERR nope/],
  ['error(redis.REDIS_VERSION .. " is " .. redis.REDIS_VERSION_NUM)', /7\.2\.0 is 459264/],
  ['return #12', /length of a number/],
  ['return {double=1.5}', /return a string or an array/],
  ['local t = {} t[1] = t return t', /exceeds 8 levels/],
  ['local t = {} for i = 0, 1023 do t[2 ^ i] = 1 end return #t', /nil between its items/],
  ['local t = {} for i = 1, 7 do t = {t, t, t, t, t, t, t, t} end return t', /exceeds 25000 elements/],
  ['local s = "x" for i = 1, 20 do s = s .. s end for i = 1, 99 do string.upper(s) end', /more than 32 MB/],
  ['local t = {} for i = 1, 2000 do table.insert(t, 1, i) end', /more than 32 MB/],
  ['return type(math.floor)', /math.floor is not supported as a value/],
  ['return KEYS[1].len', /string methods/],
  ['return tostring(0 / 0)', /NaN/],
  ['return tostring({})', /table cannot be converted/],
])('%s is rejected', async (source, why) => {
  await expect(run(source)).rejects.toThrow(why);
});

test('a script at the nesting limit runs', async () => {
  const chain = ' + 1'.repeat(40);
  let deep = '1';
  for (let i = 0; i < 40; i++) deep = `(${deep}${chain})`;
  expect(await run(`return ${deep}`)).toBe(1601);
});

test('a script in use is not evicted by a megabyte of others', () => {
  const scripts = new ScriptCache();
  const [used, unused] = [1, 2].map((n) => scripts.load(Buffer.from(`return ${n}`)));
  for (let i = 0; i < 30; i++) {
    scripts.load(Buffer.from(`return ${i} -- ${'x'.repeat(50_000)}`));
    expect(scripts.find(used!)).toBeDefined();
  }
  expect(scripts.find(unused!)).toBeUndefined();
});
