import { afterEach, expect, test, vi } from 'vitest';
import { statusCommand, statusTargetOf } from './status-command.ts';

const DATABASE = 'postgres://app@db.example/shop';
const BOTH = { QUORATE_ENGINE: DATABASE, QUORATE_ENDPOINTS: 'env:1' };

afterEach(() => void vi.unstubAllEnvs());

/** Parses the arguments without connecting. A database is returned as its URL. */
function targetOf(args: string, environment: Readonly<Record<string, string>> = {}): unknown {
  for (const name of Object.keys(BOTH)) vi.stubEnv(name, environment[name]);
  const command = statusCommand().action(() => {});
  const target = statusTargetOf(command.parse(args.split(' ').filter(Boolean), { from: 'user' }));
  return target instanceof URL ? target.href : target;
}

test('without flags or variables, status asks the development cluster', () =>
  expect(targetOf('')).toEqual({ endpoints: ['127.0.0.1:7411', '127.0.0.1:7421', '127.0.0.1:7431'], native: false }));

test('QUORATE_ENGINE applies only if no endpoints are given', () => {
  const environment = { QUORATE_ENGINE: DATABASE };
  expect(targetOf('', environment)).toBe(DATABASE);
  expect(targetOf('--endpoints a:1', environment)).toEqual({ endpoints: ['a:1'], native: false });
  expect(targetOf('--native a:1', environment)).toEqual({ endpoints: ['a:1'], native: true });
  expect(targetOf('', BOTH)).toEqual({ endpoints: ['env:1'], native: true });
});

test('a flag takes precedence over the environment', () => {
  expect(targetOf('--engine redis://cache.example', BOTH)).toBe('redis://cache.example');
  expect(targetOf('--endpoints a:1', BOTH)).toEqual({ endpoints: ['a:1'], native: false });
});

test('the URL of a cluster names its nodes and the user', () => {
  expect(targetOf('--engine quorate://a:1,b')).toEqual({ endpoints: ['a:1', 'b:7410'], native: true });
  expect(targetOf('', { QUORATE_ENGINE: 'quorate://ann:p%40ss@a:1' })).toMatchObject({
    login: { user: 'ann', password: 'p@ss' },
  });
});

test.each(['--endpoints', '--native'])('--engine is refused together with %s', (flag) =>
  expect(() => targetOf(`--engine ${DATABASE} ${flag} a:1`)).toThrow(`pass either --engine or ${flag}, not both`),
);

test('--schema is refused for a cluster', () =>
  expect(statusCommand().parseAsync(['--endpoints', 'a:1', '--schema', 'app'], { from: 'user' })).rejects.toThrow(
    'apply only to a database',
  ));
