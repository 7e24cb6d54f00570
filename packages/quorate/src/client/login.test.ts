import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loginFrom, loginOf } from './login.ts';

test('reads the password from a variable or a file, without the trailing newline', () => {
  const file = join(mkdtempSync(join(tmpdir(), 'quorate-login-')), 'password');
  writeFileSync(file, 'in the file\n');
  const inVariable = { QUORATE_PASSWORD: 'in the variable' };
  expect(loginOf({ user: 'ann' }, inVariable)).toEqual({ user: 'ann', password: 'in the variable' });
  expect(loginOf({ user: 'ann', passwordFile: file }, inVariable)).toEqual({ user: 'ann', password: 'in the file' });
  expect(loginFrom({ QUORATE_USER: 'ann', QUORATE_PASSWORD_FILE: file })).toEqual({
    user: 'ann',
    password: 'in the file',
  });
  expect(loginFrom(inVariable)).toBeUndefined();
});

test('reads password files from Windows, and names the cause if one is unusable', () => {
  const passwordFile = join(mkdtempSync(join(tmpdir(), 'quorate-login-')), 'password');
  const read = (text: string, encoding: BufferEncoding) => {
    writeFileSync(passwordFile, text, encoding);
    return loginOf({ user: 'ann', passwordFile }, {})?.password;
  };
  for (const encoding of ['utf8', 'utf16le'] as const) expect(read('\ufeffsécret\r\n', encoding)).toBe('sécret');
  expect(() => read('sécret\n', 'latin1')).toThrow('not valid UTF-8');
  expect(() => read('\n', 'utf8')).toThrow('the password is empty');
});

test('rejects a password in --user without echoing it', () => {
  expect(() => loginOf({ user: 'ann:secret' }, {})).toThrow(/all users of this machine can read.*--user ann,/);
  expect(() => loginOf({ user: 'ann:secret' }, {})).not.toThrow(/secret/);
  expect(() => loginOf({ user: 'ann' }, {})).toThrow('no password for user ann');
});
