import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { notifySystemd } from './systemd-notify.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-tell-systemd-'));
afterAll(() => rmSync(directory, { recursive: true }));

async function saidWith(environment: NodeJS.ProcessEnv): Promise<string> {
  let output = '';
  await notifySystemd(environment, (text) => {
    output += text;
  });
  return output;
}

test.skipIf(process.platform === 'win32')('notifies systemd only if NOTIFY_SOCKET is set', async () => {
  const heard = join(directory, 'heard');
  writeFileSync(join(directory, 'systemd-notify'), '#!/bin/sh\necho "$@" > "$NOTIFY_SOCKET"\n', { mode: 0o755 });
  expect(await saidWith({ PATH: directory })).toBe('');
  expect(await saidWith({ PATH: directory, NOTIFY_SOCKET: heard })).toMatch(/NotifyAccess=all/);
  expect(readFileSync(heard, 'utf8')).toBe('--ready\n');
});

test('suggests Type=simple if systemd-notify is missing', async () => {
  expect(await saidWith({ PATH: join(directory, 'nothing'), NOTIFY_SOCKET: 'there' })).toMatch(/Type=simple/);
});
