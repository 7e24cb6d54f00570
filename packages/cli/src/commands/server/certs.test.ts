import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { certsCommand } from './certs.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-certs-command-'));
afterAll(() => rmSync(directory, { recursive: true }));
afterEach(() => void vi.restoreAllMocks());

/** Runs the command and returns its output or error message. */
async function certs(...words: readonly string[]): Promise<string> {
  let said = '';
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    said += text;
    return true;
  });
  const command = certsCommand()
    .exitOverride()
    .configureOutput({ writeErr: () => {} });
  await command.parseAsync(['--directory', directory, ...words], { from: 'user' }).catch((error) => {
    said = error.message;
  });
  return said;
}

test('creates a directory per name, and a default client certificate if there is none', async () => {
  expect(await certs('a=10.0.0.1:7410', 'b=[::1]:7410,b.example')).toMatch(
    /a +node a at 10\.0\.0\.1, until .*\n.*b +node b at ::1, b\.example, until .*\n.*client certificate for client/,
  );
  expect(await certs('c=10.0.0.3', '--days', '1')).not.toContain('client');
  expect(await certs('--clients', 'billing')).toContain(`--tls ${join(directory, 'billing')}`);
  expect(readdirSync(directory).sort()).toEqual(['a', 'b', 'billing', 'c', 'ca.crt', 'ca.key', 'client', 'data.key']);
});

test.each([
  [[], /name at least one node or client, as in quorate certs a=10/],
  [['a'], /expected name=host, like a=10\.0\.0\.1/],
  [['../a=10.0.0.1'], /expected name=host/],
  [['a='], /expected name=host/],
  [['a=1.2.3.4', 'a=1.2.3.5'], /duplicate name a/],
  [['--clients', 'a b'], /expected names of letters/],
])('rejects %j', async (words, message) => {
  expect(await certs(...words)).toMatch(message);
});
