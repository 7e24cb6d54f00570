import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkVariables, VARIABLES } from './variables.ts';

test.each([
  ['QUORATE_INITAL_CLUSTER', 'QUORATE_INITIAL_CLUSTER'],
  ['QUORATE_AUDITLOG', 'QUORATE_AUDIT_LOG'],
  ['QUORATE_AUDIT_LOG_FILE', 'QUORATE_AUDIT_LOG'],
  ['QUORATE_ELECTION_TIMEOUT', 'QUORATE_ELECTION_TIMEOUT_MS'],
  ['QUORATE_MAX_CONNECTIONS', 'QUORATE_CONNECTIONS_MAX'],
  ['QUORATE_ENDPOINT', 'QUORATE_ENDPOINTS'],
  ['QUORATE_TSL', 'QUORATE_TLS'],
  ['QOURATE_ENGINE', 'QUORATE_ENGINE'],
  ['quorate_engine', 'QUORATE_ENGINE'],
  ['QUORATE_HTTPS_PORT', 'QUORATE_HTTP_PORT'],
])('%s is refused', (name, meant) => {
  expect(() => checkVariables({ [name]: '1' })).toThrow(`unknown variable "${name}" (did you mean "${meant}"?)`);
});

test('a variable behind a byte order mark is refused', () => {
  expect(() => checkVariables({ '\ufeffQUORATE_AUDIT_LOG': 'audit.log' })).toThrow(
    'QUORATE_AUDIT_LOG starts with a byte order mark',
  );
});

test('the variables of Kubernetes, of the application and of quorate lock are accepted', () => {
  const others = [
    'SERVICE_HOST',
    'SERVICE_PORT',
    'PORT_7410_TCP',
    'TEST',
    'REDIS_HOST',
    'CONSUL_BIN',
    'TOKEN',
    'LOCK_KEY',
  ];
  const environment = Object.fromEntries(others.map((name) => [`QUORATE_${name}`, '1']));
  expect(() => checkVariables({ ...environment, QUORATE_HTTPS_PORT: 'tcp://10.96.0.1:443', QUERY: '1' })).not.toThrow();
});

test('the list has every variable that the commands mention', () => {
  const source = join(import.meta.dirname, '..');
  const files = globSync('**/*.ts', { cwd: source }).filter((path) => !/\.(test|fixture)\.ts$/.test(path));
  const mentioned = files.flatMap(
    (path) => readFileSync(join(source, path), 'utf8').match(/QUORATE_[A-Z_]*[A-Z]\b/g) ?? [],
  );
  // `quorate lock` sets these two for its command.
  expect([...new Set(mentioned).difference(new Set(VARIABLES))].sort()).toEqual(['QUORATE_LOCK_KEY', 'QUORATE_TOKEN']);
});
