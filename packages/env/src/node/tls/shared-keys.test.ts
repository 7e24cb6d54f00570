import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import type { CallerIdentity, ConnectionHandler } from '../../net.ts';
import { createNodeEnv, makeSharedKey, SharedKeys } from '../index.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-keys-'));
const env = createNodeEnv({ log: { level: 'silent' } });
afterAll(() => {
  env[Symbol.dispose]();
  rmSync(directory, { recursive: true });
});

const text = new TextEncoder().encode('who is there');
const [one, other] = [makeSharedKey(), makeSharedKey()];
const keysOf = (...keys: readonly string[]) => SharedKeys.open({ keys });

test('a process with the same key opens a sealed packet, and ciphertexts never repeat', async () => {
  const [a, b] = [await keysOf(one), await keysOf(one)];
  const [first, second] = [a.seal(text), a.seal(text)];
  expect(first).not.toEqual(second);
  expect(Buffer.from(first).includes('who')).toBe(false);
  for (const opened of [b.open(first), b.open(second), a.open(b.seal(text))])
    expect(String(opened)).toBe('who is there');
  expect(first.length).toBe(text.length + a.overheadBytes);
});

test('rejects a packet with one flipped bit', async () => {
  const keys = await keysOf(one);
  const sealed = keys.seal(text);
  for (let at = 0; at < sealed.length; at++) {
    const changed = Uint8Array.from(sealed);
    changed[at]! ^= 1;
    expect(keys.open(changed)).toBeUndefined();
  }
  for (let length = 0; length < sealed.length; length++) expect(keys.open(sealed.subarray(0, length))).toBeUndefined();
  expect(keys.open(sealed)).toBeDefined();
});

test('keys rotate without interruption: add the new key last, move it first, then remove the old one', async () => {
  const steps = [[one], [one, other], [other, one], [other]];
  for (const [at, keys] of steps.entries())
    for (const others of steps.slice(Math.max(0, at - 1), at + 2)) {
      const sealed = (await keysOf(...keys)).seal(text);
      expect((await keysOf(...others)).open(sealed)).toEqual(Buffer.from(text));
    }
  const stranger = await keysOf(other);
  const sealed = (await keysOf(one)).seal(text);
  expect(stranger.open(sealed)).toBeUndefined();
  expect(stranger.objectionTo(sealed)).toMatch(/a key that this process does not have/);
});

test('reloads the key file, and keeps the previous keys if it is invalid', async () => {
  const file = join(directory, 'data.key');
  writeFileSync(file, `# made today\n${one}\n`);
  const keys = await SharedKeys.open({ file });
  const before = keys.seal(text);
  writeFileSync(file, 'half of a');
  await keys.refresh();
  expect(keys.open(before)).toBeDefined();
  writeFileSync(file, `${other}\r\n`);
  await keys.refresh();
  expect(keys.open(before)).toBeUndefined();
  expect((await keysOf(other)).open(keys.seal(text))).toBeDefined();
  keys[Symbol.dispose]();
});

test('rejects an invalid key by its position, without revealing it', async () => {
  await expect(keysOf(one, 'secret')).rejects.toThrow(/^key 2: expected a key from "quorate data-key" .*6 char/);
  await expect(keysOf('secret')).rejects.not.toThrow(/secret/);
  await expect(keysOf()).rejects.toThrow(/no key/);
  await expect(SharedKeys.open({ file: join(directory, 'none') })).rejects.toThrow(/cannot read the key file: ENOENT/);
  const hex = Buffer.from(one, 'base64url').toString('hex');
  expect((await keysOf(hex)).open((await keysOf(one)).seal(text))).toBeDefined();
});

async function call(
  server: readonly string[],
  caller: readonly string[],
): Promise<CallerIdentity | string | undefined> {
  const envOf = async (keys: readonly string[]) => (keys.length === 0 ? env : env.secured(await keysOf(...keys)));
  const [theirs, own] = [await envOf(server), await envOf(caller)];
  const { promise: answer, resolve: heard } = Promise.withResolvers<CallerIdentity | string | undefined>();
  const ignore: ConnectionHandler = { data() {}, closed() {} };
  const listener = await theirs.net.listen({ host: '127.0.0.1', port: 0 }, (connection) => {
    heard(connection.caller);
    return ignore;
  });
  const connection = own.net.connect(listener.address, {
    ...ignore,
    connected: () => connection.write(new Uint8Array([1])),
    closed: (error) => heard(`${error?.code}: ${error?.message}`),
  });
  const said = await answer;
  connection.destroy();
  await listener.close();
  return said;
}

test('a client with a wrong or missing key is told what to do', async () => {
  expect(await call([one], [one])).toMatchObject({ isEncrypted: true, objection: undefined, nodeObjection: undefined });
  expect(await call([one, other], [other])).toMatchObject({ isEncrypted: true, objection: undefined });
  expect(await call([one], [other])).toMatch(
    /^not-trusted: .*the peer does not have the key that this process uses: give all/,
  );
  expect(await call([one], [])).toMatchObject({ objection: expect.stringMatching(/set the same key/) });
});

test('a relative path is resolved against the working directory at startup', async () => {
  writeFileSync(join(directory, 'relative.key'), one);
  using _ = vi.spyOn(process, 'cwd').mockReturnValue(directory);
  using keys = await SharedKeys.open({ file: 'relative.key' });
  expect(keys).toBeInstanceOf(SharedKeys);
});

test.each(['has called', 'was called'])(
  'the side that %s closes the connection when its key is removed',
  async (side) => {
    const file = join(directory, 'changed.key');
    writeFileSync(file, `${one}\n${other}`);
    using changing = await SharedKeys.open({ file });
    const both = [env.secured(changing), env.secured(await keysOf(one))];
    const [caller, server] = side === 'has called' ? both : both.reverse();
    const [data, closed] = [vi.fn(), vi.fn()];
    const listener = await server!.net.listen({ host: '127.0.0.1', port: 0 }, () => ({ data, closed }));
    const connection = caller!.net.connect(listener.address, { data, closed });
    connection.write(Uint8Array.of(1));
    await vi.waitFor(() => expect(data).toHaveBeenCalledTimes(1), 30_000);
    writeFileSync(file, `${other}\n${one}`);
    await changing.refresh();
    connection.write(Uint8Array.of(2));
    await vi.waitFor(() => expect(data).toHaveBeenCalledTimes(2), 30_000);
    writeFileSync(file, other);
    await changing.refresh();
    await vi.waitFor(() => expect(closed).toHaveBeenCalledTimes(2), 30_000);
    await listener.close();
  },
);

test.skipIf(process.platform === 'win32')('reads a key once from a named pipe, and accepts UTF-16', async () => {
  const [file, warn] = [join(directory, 'pipe'), vi.fn()];
  execFileSync('mkfifo', [file]);
  void writeFile(file, `\ufeff${one}\r\n`, 'utf16le');
  using keys = await SharedKeys.open({ file, log: { warn } as never });
  await keys.refresh();
  await keys.refresh();
  expect(warn).toHaveBeenCalledOnce();
  expect((await keysOf(one)).open(keys.seal(text))).toBeDefined();
});
