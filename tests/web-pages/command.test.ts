import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import { COMMAND } from '../../tools/test/command.ts';
import { interrupt, startCommand } from './browser.fixture.ts';

test('quorate lab prints a local URL, serves only the site, and exits on SIGINT', async () => {
  const { command, line } = await startCommand('https://example.org/lab/#seed=7&nodes=3');
  expect(line).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/#seed=7&nodes=3$/);
  const page = await fetch(line);
  expect(page.headers.get('content-security-policy')).toContain("default-src 'none'");
  expect(await page.text()).toContain('<title>Quorate lab</title>');
  const statusOf = async (path: string, method = 'GET'): Promise<number> =>
    (await fetch(new URL(path, line), { method })).status;
  expect(await statusOf('index.js', 'HEAD')).toBe(200);
  expect(await statusOf('..%2findex.js')).toBe(404);
  expect(await statusOf('', 'POST')).toBe(405);
  // A path that a browser would never send.
  const [odd] = (await once(get({ host: '127.0.0.1', port: new URL(line).port, path: '//' }), 'response')) as [
    IncomingMessage,
  ];
  expect(odd.resume().statusCode).toBe(404);
  expect(await statusOf('?from=a-link')).toBe(200);
  expect(await interrupt(command)).toBe(0);
});

test('an invalid link is rejected with a reason', () => {
  const { status, stderr } = spawnSync(process.execPath, [COMMAND, 'lab', 'nodes=100'], { encoding: 'utf8' });
  expect([status, stderr]).toEqual([2, expect.stringContaining('nodes must be a whole number from 1 to 9')]);
});
