import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { type CheckCommandOptions, runCheck } from './check.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-check-'));
afterAll(() => rmSync(directory, { recursive: true }));

const file = (name: string, ...lines: string[]): string => {
  const path = join(directory, name);
  writeFileSync(path, lines.map((line) => (line.startsWith('{') ? line : `INFO  jepsen.util - ${line}`)).join('\n'));
  return path;
};
const good = file('good', '0 :invoke :write 1', '0 :ok :write 1', '0 :invoke :read nil', '0 :ok :read 1');
const bad = file('bad', '0 :invoke :write 1', '0 :ok :write 1', '0 :invoke :read nil', '0 :ok :read 2');
const cut = file('cut', '0 :invoke :write 1', '0 :ok');
/** Concurrent appends with no valid linearization, and too many orders to try them all. */
const endless = file(
  'endless',
  ...Array.from({ length: 40 }, (_, i) => `{:process ${i}, :type :invoke, :f :append, :key "k", :value "${i} "}`),
  ...Array.from({ length: 40 }, (_, i) => `{:process ${i}, :type :ok, :f :append, :key "k", :value "${i} "}`),
  '{:process 0, :type :invoke, :f :get, :key "k", :value nil}',
  '{:process 0, :type :ok, :f :get, :key "k", :value "no"}',
);

async function check(files: readonly string[], options: Partial<CheckCommandOptions> = {}) {
  const [out, err]: [string[], string[]] = [[], []];
  const io = { out: (line: string) => out.push(line), err: (line: string) => err.push(line) };
  return { status: await runCheck(files, { model: 'register', ...options }, io), out, err };
}

describe('the exit status', () => {
  test('is 0 when all histories are linearizable', async () => {
    const { status, out, err } = await check([good, good]);
    expect(status).toBe(0);
    expect(out).toHaveLength(2);
    expect(out[0]).toMatch(/good: linearizable, 2 operations, \d+ ms$/);
    expect(err).toEqual([]);
  });
  test('is 2 when no client operation is left to check', async () => {
    const { status, err } = await check([
      file('none', ':nemesis :info :kill nil', '0 :invoke :read nil', '0 :fail :read nil'),
    ]);
    expect([status, err]).toEqual([2, [expect.stringContaining('nothing to check')]]);
  });
  test.each([
    [1, 'utf8'],
    [1, 'utf16le'],
    [2, 'latin1'],
  ] as const)('is %d when values in %s differ only in an accent', async (status, encoding) => {
    const path = join(directory, encoding);
    writeFileSync(
      path,
      (encoding === 'utf16le' ? '\ufeff' : '') +
        '0 :invoke :write "é"\r\n0 :ok :write "é"\r\n0 :invoke :read nil\r\n0 :ok :read "è"\r\n',
      encoding,
    );
    expect((await check([path])).status).toBe(status);
  });
  test('is 1 when a history is not linearizable, and the output names the operation', async () => {
    const { status, out } = await check([good, bad]);
    expect(status).toBe(1);
    expect(out[1]).toMatch(/bad: not linearizable, 2 operations, \d+ ms; refused: read → 2 \(lines 3 to 4\)$/);
  });
  test('is 2 when one cannot be read, and the message names the file and the line', async () => {
    const { status, err } = await check([good, cut]);
    expect(status).toBe(2);
    expect(err).toEqual([`${cut}:2: unreadable as a register history: expected the operation, such as :read`]);
  });
  test('is 2 when the check times out', async () => {
    const { status, out } = await check([endless], { model: 'kv', timeoutSeconds: 0.05 });
    expect(status).toBe(2);
    expect(out[0]).toMatch(/endless: unknown, 41 operations, \d+ ms; gave up after 0.05 s/);
  });
  test('is 1 when one history is unreadable and another is not linearizable', async () => {
    expect((await check([cut, bad, good])).status).toBe(1);
  });
  test.each([
    ['no such file', [join(directory, 'absent')], {}, 'no such file'],
    ['a directory', [directory], {}, 'a directory'],
    [
      'a file of the other model',
      [endless],
      {},
      ':1: unreadable as a register history: :append is not a register operation',
    ],
    ['an empty file', [file('empty')], {}, 'the file contains no operations'],
    [
      'an unknown model',
      [good],
      { model: 'queue' },
      '--model: expected one of register, kv, list-append, bank, got queue',
    ],
    ['no files', [], {}, 'expected one or more files'],
    ['no time', [good], { timeoutSeconds: Number.NaN }, '--timeout: expected a positive number'],
  ])('is 2 for %s', async (_name, files, options, message) => {
    const { status, err } = await check(files, options);
    expect(status).toBe(2);
    expect(err.join()).toContain(message);
  });
});

describe('the visualisation', () => {
  const target = join(directory, 'picture.html');
  test('shows the first history that is not linearizable', async () => {
    const { status, out } = await check([good, bad], { html: target });
    expect(status).toBe(1);
    expect(out.at(-1)).toBe(`${target}: visualisation of ${bad}`);
    expect(readFileSync(target, 'utf8')).toContain('id="first-error"');
  });
  test('reports an error if its file cannot be written', async () => {
    const { status, err } = await check([good], { html: join(directory, 'absent', 'x.html') });
    expect(status).toBe(2);
    expect(err[0]).toContain('cannot write the visualisation');
  });
});

describe('the transactional models', () => {
  const entry = (type: string, step: string) => `{:process 0, :type :${type}, :value [${step}]}`;
  const steps = ['[:append :x 1]', '[:r :x nil]'];
  const stale = file('stale', ...steps.flatMap((step) => [entry('invoke', step), entry('ok', step)]));

  test('a stale read is explained, and is allowed by plain serializability', async () => {
    const { status, out } = await check([stale], { model: 'list-append' });
    expect(status).toBe(1);
    expect(out[0]).toMatch(/stale: not strictly serializable, 2 transactions; found G-single-realtime \(1\)$/);
    expect(out).toContain('  T0 (client 0, committed, line 1 to line 2): append(x, 1)');
    expect((await check([stale], { model: 'list-append', consistency: 'serializable' })).status).toBe(0);
  });

  test('a history of another model is unreadable', async () => {
    const { status, err } = await check([stale], { model: 'bank' });
    expect([status, err]).toEqual([2, [expect.stringContaining('stale:1: unreadable as a bank history')]]);
  });
});
