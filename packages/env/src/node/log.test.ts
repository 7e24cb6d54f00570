import { PassThrough, Writable } from 'node:stream';
import { afterEach, expect, test, vi } from 'vitest';
import { NodeLog } from './log.ts';

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

function lines(options: ConstructorParameters<typeof NodeLog>[0]): { log: NodeLog; written: string[] } {
  const written: string[] = [];
  return { log: new NodeLog({ ...options, write: (line) => void written.push(line) }), written };
}

test('JSON: one object per line, with the fields of the log and of the call', () => {
  const { log, written } = lines({ format: 'json', fields: { node: 1 } });
  log.warn('slow disk', { ms: 12, path: '/a b' });
  expect(written).toHaveLength(1);
  expect(written[0]!.endsWith('\n')).toBe(true);
  expect(JSON.parse(written[0]!)).toEqual({
    time: expect.stringMatching(/^\d{4}-\d\d-\d\dT/),
    level: 'warn',
    message: 'slow disk',
    node: 1,
    ms: 12,
    path: '/a b',
  });
});

test('pretty: time, level, message and fields, with values quoted where needed', () => {
  const { log, written } = lines({ format: 'pretty' });
  log.error('it broke', { path: '/a b', count: 3, none: undefined });
  expect(written[0]).toMatch(/^\d\d:\d\d:\d\d\.\d{3} error it broke path="\/a b" count=3\n$/);
});

test('drops messages below the level', () => {
  const { log, written } = lines({ format: 'pretty', level: 'warn' });
  log.debug('a');
  log.info('b');
  log.warn('c');
  log.error('d');
  expect(written).toHaveLength(2);
});

test.each([
  ['nothing', undefined, true],
  ['an empty NO_COLOR', '', true],
  ['a NO_COLOR', '1', false],
])('a terminal with %s in its environment', (_, value, coloured) => {
  vi.stubEnv('NO_COLOR', value);
  const write = vi.fn(() => true);
  vi.spyOn(process, 'stderr', 'get').mockReturnValue({ isTTY: true, write } as never);
  new NodeLog().info('hello');
  expect(write).toHaveBeenCalledWith(
    expect.stringContaining(coloured ? '\u001b[36minfo' : ' info'),
    expect.any(Function),
  );
});

test.each([0, 1])('a failed write does not crash a process with %i workers', async (workers) => {
  const full = new Writable({ write: (_line, _encoding, done) => done(new Error('no space left')) });
  if (workers > 0) new PassThrough().pipe(full);
  vi.spyOn(process, 'stderr', 'get').mockReturnValue(full as never);
  const emit = vi.spyOn(full, 'emit');
  new NodeLog().warn('lost');
  await new Promise((closed) => full.on('close', closed));
  const at = emit.mock.calls.findIndex(([event]) => event === 'error');
  expect(emit.mock.results[at]).toEqual({ type: 'return', value: true });
});
