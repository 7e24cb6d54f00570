import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs, { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { fileSystemOf } from './file-system.ts';
import { acquireLockFile } from './lock-file.ts';

let directory = '';
let path = '';
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'quorate-lock-'));
  path = join(directory, 'lock');
});
afterEach(() => rmSync(directory, { recursive: true }));

const token = '00000000-0000-4000-8000-000000000001';

/** This process's lock record without a socket, as written by earlier releases or on a file system without sockets. */
async function ownHolder(): Promise<Record<string, unknown>> {
  const lock = await acquireLockFile(path);
  const { pid, host, boot, started } = JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>;
  await lock[Symbol.asyncDispose]();
  return { pid, host, boot, started };
}

/** Starts a process that listens on the named socket in the lock's directory. */
async function listener(name: string): Promise<ChildProcess> {
  const program = `require('net').createServer().listen(${JSON.stringify(join(directory, name))}, () => console.log('listens'))`;
  const child = spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(child.stdout, 'data');
  return child;
}

async function end(child: ChildProcess): Promise<void> {
  child.kill('SIGKILL');
  await once(child, 'exit');
}

/** Lists the directory, excluding liveness sockets. */
const names = (): string[] => readdirSync(directory).filter((name) => !name.endsWith('.sock'));

/** Returns the id of a process that has exited. */
function deadPid(): number {
  return spawnSync(process.execPath, ['-e', '']).pid;
}

describe('a lock file', () => {
  test('names its holder while held, and is removed on release', async () => {
    const lock = await acquireLockFile(path);
    await expect(acquireLockFile(path)).rejects.toThrow(`held by process ${process.pid} on ${hostname()}`);
    await lock[Symbol.asyncDispose]();
    expect(readdirSync(directory)).toEqual([]);
  });

  test('of a dead process is taken over', async () => {
    writeFileSync(path, JSON.stringify({ ...(await ownHolder()), pid: deadPid(), token }));
    const lock = await acquireLockFile(path);
    expect(JSON.parse(readFileSync(path, 'utf8'))).toMatchObject({ pid: process.pid });
    await lock[Symbol.asyncDispose]();
    expect(readdirSync(directory)).toEqual([]);
  });

  test('of a dead process whose id was reused is taken over', async () => {
    const holder = await ownHolder();
    // This requires the platform to report process start times.
    if (holder['started'] === '') return;
    writeFileSync(path, JSON.stringify({ ...holder, started: '1', token }));
    await expect(acquireLockFile(path)).resolves.toBeDefined();
  });

  test('of a terminated thread of this process is taken over', async () => {
    const holder = { ...(await ownHolder()), token, socket: 'lock-0000000c.sock' };
    writeFileSync(path, JSON.stringify(holder));
    await using _lock = await acquireLockFile(path);
    expect(JSON.parse(readFileSync(path, 'utf8'))).not.toMatchObject({ token });
  });

  test('from before a reboot is taken over, even if its process id is in use', async () => {
    writeFileSync(path, JSON.stringify({ ...(await ownHolder()), boot: 'an earlier one', token }));
    await expect(acquireLockFile(path)).resolves.toBeDefined();
  });

  test('of a live process without a boot id is not taken over', async () => {
    writeFileSync(path, JSON.stringify({ ...(await ownHolder()), boot: '', token }));
    await expect(acquireLockFile(path)).rejects.toMatchObject({ code: 'locked' });
  });

  test('of another machine is not taken over, and the message says what to do', async () => {
    writeFileSync(path, JSON.stringify({ ...(await ownHolder()), host: 'elsewhere', pid: deadPid(), token }));
    await expect(acquireLockFile(path)).rejects.toThrow(/process \d+ on elsewhere, which cannot be checked .* remove /);
  });

  test('with invalid contents is not taken over', async () => {
    writeFileSync(path, 'not a lock');
    await expect(acquireLockFile(path)).rejects.toMatchObject({ code: 'locked' });
  });

  test('is not taken over during another takeover, unless that process has died too', async () => {
    const holder = await ownHolder();
    writeFileSync(path, JSON.stringify({ ...holder, pid: deadPid(), token }));
    const other = '00000000-0000-4000-8000-000000000002';
    writeFileSync(`${path}.${token}`, JSON.stringify({ ...holder, token: other }));
    await expect(acquireLockFile(path)).rejects.toMatchObject({ code: 'locked' });
    writeFileSync(`${path}.${token}`, JSON.stringify({ ...holder, pid: deadPid(), token: other }));
    await expect(acquireLockFile(path)).resolves.toBeDefined();
    expect(names()).toEqual(['lock']);
  });

  test('is not removed by its former holder after another process has acquired it', async () => {
    const lock = await acquireLockFile(path);
    writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), token }));
    await lock[Symbol.asyncDispose]();
    expect(existsSync(path)).toBe(true);
  });

  test('is held exactly as long as its socket accepts connections, regardless of the process id', async () => {
    const socket = 'lock-0000000a.sock';
    const child = await listener(socket);
    const isLocal = fileSystemOf(directory).isLocal;
    // Simulate another container: a different host name, and a process id that is meaningless here.
    const holder = {
      ...(await ownHolder()),
      host: '3f2a9c1b77de',
      pid: deadPid(),
      token,
      socket,
      isLocal,
      device: fileSystemOf(directory).device,
    };
    writeFileSync(path, JSON.stringify(holder));
    await expect(acquireLockFile(path)).rejects.toThrow(/held by process \d+ on 3f2a9c1b77de$/);
    await end(child);
    // Only on Linux is there evidence that both processes ran on the same machine.
    if (!isLocal) return;
    const lock = await acquireLockFile(path);
    expect(names()).toEqual(['lock']);
    await lock[Symbol.asyncDispose]();
    expect(readdirSync(directory)).toEqual([]);
  });

  test('on a shared disk is not taken over from another machine just because its socket refuses connections', async () => {
    const socket = 'lock-0000000b.sock';
    await end(await listener(socket));
    const holder = {
      ...(await ownHolder()),
      host: 'elsewhere',
      boot: 'another',
      token,
      socket,
      isLocal: false,
      device: '1',
    };
    writeFileSync(path, JSON.stringify(holder));
    await expect(acquireLockFile(path)).rejects.toThrow(
      /may be on another machine; if it is no longer running, remove /,
    );
  });

  test('is taken over after a power loss, even if the host name has changed', async () => {
    if (!fileSystemOf(directory).isLocal) return;
    const holder = {
      ...(await ownHolder()),
      host: 'before',
      boot: 'an earlier one',
      token,
      isLocal: true,
      device: '1',
    };
    writeFileSync(path, JSON.stringify(holder));
    await (await acquireLockFile(path))[Symbol.asyncDispose]();
  });

  test('works in a directory whose path is too long for a socket address', async () => {
    path = join(directory, 'd'.repeat(120), 'lock');
    fs.mkdirSync(join(directory, 'd'.repeat(120)));
    const lock = await acquireLockFile(path);
    const holder = JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>;
    expect(existsSync(join(directory, 'd'.repeat(120), String(holder['socket'])))).toBe(true);
    writeFileSync(path, JSON.stringify({ ...holder, pid: deadPid() }));
    await expect(acquireLockFile(path)).rejects.toMatchObject({ code: 'locked' });
    await lock[Symbol.asyncDispose]();
    expect(readdirSync(join(directory, 'd'.repeat(120)))).toEqual([]);
  });

  test('of a dead process goes to exactly one of several concurrent callers', async () => {
    writeFileSync(path, JSON.stringify({ ...(await ownHolder()), pid: deadPid(), token }));
    const asked = await Promise.allSettled(Array.from({ length: 8 }, () => acquireLockFile(path)));
    expect(asked.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
    expect(names()).toEqual(['lock']);
  });

  test('cannot cause the removal of a file that is not a socket', async () => {
    writeFileSync(join(directory, 'data.json'), '');
    writeFileSync(path, JSON.stringify({ ...(await ownHolder()), pid: deadPid(), token, socket: 'data.json' }));
    await acquireLockFile(path);
    expect(names()).toEqual(['data.json', 'lock']);
  });

  describe('where the file system has no hard links', () => {
    const link = fs.linkSync;
    const linkFails = (code: string, first: () => void = () => {}) => {
      fs.linkSync = (from, to) => {
        first();
        throw Object.assign(new Error(`${code}: link '${String(from)}' -> '${String(to)}'`), { code });
      };
      syncBuiltinESMExports();
    };
    afterEach(() => {
      fs.linkSync = link;
      syncBuiltinESMExports();
    });

    test.each(['EPERM', 'ENOTSUP', 'ENOSYS', 'EMLINK', 'EACCES'])(
      'and link fails with %s, is still exclusive',
      async (code) => {
        linkFails(code);
        const lock = await acquireLockFile(path);
        await expect(acquireLockFile(path)).rejects.toThrow(`held by process ${process.pid} on ${hostname()}`);
        await lock[Symbol.asyncDispose]();
        expect(readdirSync(directory)).toEqual([]);
      },
    );

    test('is taken over from a dead process', async () => {
      linkFails('EPERM');
      writeFileSync(path, JSON.stringify({ ...(await ownHolder()), pid: deadPid(), token }));
      await acquireLockFile(path);
      expect(names()).toEqual(['lock']);
    });

    test('reports unrelated errors', async () => {
      linkFails('EPERM', () => rmSync(directory, { recursive: true }));
      await expect(acquireLockFile(path)).rejects.toMatchObject({ code: 'not-found' });
      fs.mkdirSync(directory);
    });
  });

  test('is acquired when a retransmitted link request reports EEXIST', async () => {
    const link = fs.linkSync;
    fs.linkSync = (from, to) => {
      link(from, to);
      link(from, to);
    };
    syncBuiltinESMExports();
    const lock = await acquireLockFile(path).finally(() => {
      fs.linkSync = link;
      syncBuiltinESMExports();
    });
    await lock[Symbol.asyncDispose]();
    expect(readdirSync(directory)).toEqual([]);
  });
});
