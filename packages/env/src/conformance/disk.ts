import type { Disk, File } from '../disk.ts';
import { bytes, type ConformanceCase, expectCode, expectEqual, expectSameBytes, expectThat, pattern } from './case.ts';

export interface DiskSubject {
  readonly disk: Disk;
  /** An existing, empty directory, without a trailing slash. */
  readonly directory: string;
}

async function created(subject: DiskSubject, name: string, content?: Uint8Array): Promise<File> {
  const file = await subject.disk.open(`${subject.directory}/${name}`, 'create');
  if (content !== undefined) await file.write([content], 0);
  return file;
}

async function contentOf(file: File): Promise<Uint8Array> {
  return file.read(0, await file.size());
}

const names: readonly ConformanceCase<DiskSubject>[] = [
  {
    name: 'makeDirectory creates missing parents and accepts an existing directory',
    async run({ disk, directory }) {
      await disk.makeDirectory(`${directory}/a/b/c`);
      await disk.makeDirectory(`${directory}/a/b`);
      expectEqual(await disk.list(`${directory}/a/b`), ['c'], 'the names');
    },
  },
  {
    name: 'list returns names in ascending order, and rejects for a missing directory',
    async run(subject) {
      for (const name of ['b', 'a10', 'a9', 'Z']) await (await created(subject, name)).close();
      expectEqual(await subject.disk.list(subject.directory), ['Z', 'a10', 'a9', 'b'], 'the names');
      await expectCode(() => subject.disk.list(`${subject.directory}/none`), 'not-found', 'list');
    },
  },
  {
    name: 'exists is true for files and directories, and false for a missing path',
    async run(subject) {
      const { disk, directory } = subject;
      await (await created(subject, 'file')).close();
      expectEqual(await disk.exists(`${directory}/file`), true, 'a file');
      expectEqual(await disk.exists(directory), true, 'a directory');
      expectEqual(await disk.exists(`${directory}/none`), false, 'nothing');
    },
  },
  {
    name: 'open requires an existing file for read and write, and a new one for create',
    async run(subject) {
      const { disk, directory } = subject;
      await (await created(subject, 'file')).close();
      await expectCode(() => disk.open(`${directory}/file`, 'create'), 'exists', 'create');
      await expectCode(() => disk.open(`${directory}/none`, 'read'), 'not-found', 'read');
      await expectCode(() => disk.open(`${directory}/none`, 'write'), 'not-found', 'write');
      await expectCode(() => disk.open(`${directory}/none/file`, 'create'), 'not-found', 'create without a directory');
    },
  },
  {
    name: 'rename moves a file and replaces the target',
    async run(subject) {
      const { disk, directory } = subject;
      await (await created(subject, 'old', bytes(1))).close();
      await (await created(subject, 'new', bytes(2, 2))).close();
      await disk.rename(`${directory}/new`, `${directory}/old`);
      expectEqual(await disk.list(directory), ['old'], 'the names');
      const file = await disk.open(`${directory}/old`, 'read');
      expectEqual(await contentOf(file), bytes(2, 2), 'the content');
      await file.close();
      await expectCode(
        () => disk.rename(`${directory}/none`, `${directory}/x`),
        'not-found',
        'rename of a missing file',
      );
    },
  },
  {
    name: 'remove deletes a file, and rejects for a missing one',
    async run(subject) {
      const { disk, directory } = subject;
      await (await created(subject, 'file')).close();
      await disk.remove(`${directory}/file`);
      expectEqual(await disk.list(directory), [], 'the names');
      await expectCode(() => disk.remove(`${directory}/file`), 'not-found', 'remove');
    },
  },
  {
    name: 'remove deletes a directory only if it is empty',
    async run({ disk, directory }) {
      await disk.makeDirectory(`${directory}/a/b`);
      await expectCode(() => disk.remove(`${directory}/a`), 'not-empty', 'remove');
      await disk.remove(`${directory}/a/b`);
      await disk.remove(`${directory}/a`);
      expectEqual(await disk.list(directory), [], 'the names');
    },
  },
  {
    name: 'a file cannot be used as a directory',
    async run(subject) {
      const { disk, directory } = subject;
      await (await created(subject, 'file')).close();
      const below = `${directory}/file/below`;
      expectEqual(await disk.exists(below), false, 'a path below a file');
      await expectCode(() => disk.open(below, 'read'), 'not-found', 'open');
      await expectCode(() => disk.open(below, 'create'), 'not-found', 'create');
      await expectCode(() => disk.remove(below), 'not-found', 'remove');
      await expectCode(() => disk.makeDirectory(`${directory}/file`), 'exists', 'makeDirectory');
      await expectCode(() => disk.list(`${directory}/file`), 'not-found', 'list');
      await expectCode(() => disk.syncDirectory(`${directory}/file`), 'not-found', 'syncDirectory');
    },
  },
  {
    name: 'writeDurably writes to the open file after a rename, even if its old name is reused',
    async run(subject) {
      const { disk, directory } = subject;
      const file = await created(subject, 'a');
      await disk.rename(`${directory}/a`, `${directory}/b`);
      const other = await created(subject, 'a');
      await file.writeDurably([bytes(1, 2, 3)], 0);
      expectEqual(await contentOf(file), bytes(1, 2, 3), 'the renamed file');
      expectEqual(await other.size(), 0, 'size of the new file with the old name');
      await file.close();
      await other.close();
    },
  },
  {
    name: 'an open file remains usable after it is renamed or removed',
    async run(subject) {
      const { disk, directory } = subject;
      const [moved, removed] = [await created(subject, 'a', bytes(1)), await created(subject, 'b', bytes(2))];
      await disk.rename(`${directory}/a`, `${directory}/c`);
      await disk.remove(`${directory}/b`);
      await moved.write([bytes(3)], 1);
      expectEqual(await contentOf(moved), bytes(1, 3), 'the renamed file');
      expectEqual(await contentOf(removed), bytes(2), 'the removed file');
      await moved.close();
      await removed.close();
    },
  },
  {
    name: 'syncDirectory resolves for a directory and rejects for a missing one',
    async run({ disk, directory }) {
      await disk.syncDirectory(directory);
      await expectCode(() => disk.syncDirectory(`${directory}/none`), 'not-found', 'syncDirectory');
    },
  },
  {
    name: 'a lock is exclusive, and can be acquired again after it is released',
    async run({ disk, directory }) {
      const lock = await disk.lock(`${directory}/lock`);
      await expectCode(() => disk.lock(`${directory}/lock`), 'locked', 'a second lock');
      await lock[Symbol.asyncDispose]();
      await lock[Symbol.asyncDispose]();
      await (await disk.lock(`${directory}/lock`))[Symbol.asyncDispose]();
    },
  },
  {
    name: 'exactly one of several concurrent lock calls succeeds',
    async run({ disk, directory }) {
      const asked = await Promise.allSettled(Array.from({ length: 5 }, () => disk.lock(`${directory}/lock`)));
      expectEqual(asked.filter(({ status }) => status === 'fulfilled').length, 1, 'the number of holders');
      for (const each of asked) if (each.status === 'fulfilled') await each.value[Symbol.asyncDispose]();
    },
  },
];

const contents: readonly ConformanceCase<DiskSubject>[] = [
  {
    name: 'write concatenates its chunks, and read is short only at the end of the file',
    async run(subject) {
      const file = await created(subject, 'file');
      await file.write([bytes(1, 2), bytes(), bytes(3), bytes(4, 5, 6)], 0);
      expectEqual(await file.size(), 6, 'the size');
      expectEqual(await file.read(1, 3), bytes(2, 3, 4), 'in the middle');
      expectEqual(await file.read(4, 100), bytes(5, 6), 'across the end');
      expectEqual(await file.read(6, 10), bytes(), 'at the end');
      expectEqual(await file.read(60, 10), bytes(), 'past the end');
      await file.close();
    },
  },
  {
    name: 'read into a buffer returns a view of it and leaves the rest of the buffer unchanged',
    async run(subject) {
      const file = await created(subject, 'file', bytes(1, 2, 3, 4, 5));
      const room = bytes(9, 9, 9, 9);
      const got = await file.read(1, 3, room);
      expectEqual(got, bytes(2, 3, 4), 'the bytes read');
      expectEqual(got.buffer === room.buffer, true, 'a view of the buffer');
      expectEqual(await file.read(3, 4, room), bytes(4, 5), 'across the end');
      expectEqual(room, bytes(4, 5, 4, 9), 'the buffer');
      await file.close();
    },
  },
  {
    name: 'write overwrites in place, and a gap past the end reads as zeros',
    async run(subject) {
      const file = await created(subject, 'file', bytes(1, 2, 3));
      await file.write([bytes(9)], 1);
      await file.write([bytes(7)], 5);
      expectEqual(await contentOf(file), bytes(1, 9, 3, 0, 0, 7), 'the content');
      await file.close();
    },
  },
  {
    name: 'write accepts many chunks that are views of a larger buffer',
    async run(subject) {
      const file = await created(subject, 'file');
      const all = pattern(30_000, 1);
      const chunks = Array.from({ length: 3000 }, (_, i) => all.subarray(i * 10, i * 10 + 10));
      await file.write(chunks, 3);
      expectSameBytes(await file.read(3, all.length), all, 'the content');
      await file.close();
    },
  },
  {
    name: 'data from writeDurably and sync is present when the file is reopened',
    async run(subject) {
      const { disk, directory } = subject;
      const content = pattern(300_000, 2);
      const file = await created(subject, 'file');
      for (let i = 0; i < 100; i++) await file.writeDurably([content.subarray(i * 3000, i * 3000 + 3000)], i * 3000);
      await file.write([bytes(1)], 300_000);
      await file.writeDurably([bytes(2), bytes(3)], 300_001);
      await file.write([bytes(4)], 300_003);
      await file.sync();
      await file.close();
      const again = await disk.open(`${directory}/file`, 'read');
      expectSameBytes(await again.read(0, 300_000), content, 'the content');
      expectEqual(await again.read(300_000, 10), bytes(1, 2, 3, 4), 'the end');
      await again.close();
    },
  },
  {
    name: 'writes to different offsets can run concurrently',
    async run(subject) {
      const file = await created(subject, 'file');
      const parts = Array.from({ length: 20 }, (_, i) => pattern(5000, i));
      await Promise.all(
        parts.map((part, i) => (i % 3 === 0 ? file.writeDurably([part], i * 5000) : file.write([part], i * 5000))),
      );
      for (const [i, part] of parts.entries()) expectSameBytes(await file.read(i * 5000, 5000), part, `part ${i}`);
      await file.close();
    },
  },
  {
    name: 'truncate shortens a file, and the removed bytes do not reappear when it grows',
    async run(subject) {
      const file = await created(subject, 'file', bytes(1, 2, 3, 4));
      await file.truncate(2);
      expectEqual(await contentOf(file), bytes(1, 2), 'cut');
      await file.write([bytes(9)], 4);
      expectEqual(await contentOf(file), bytes(1, 2, 0, 0, 9), 'grown');
      await file.close();
    },
  },
  {
    name: 'a closed file rejects every call, and may be closed again',
    async run(subject) {
      const file = await created(subject, 'file', bytes(1));
      await file.close();
      await file.close();
      await expectCode(() => file.read(0, 1), 'closed', 'read');
      await expectCode(() => file.write([bytes(1)], 0), 'closed', 'write');
      await expectCode(() => file.writeDurably([bytes(1)], 0), 'closed', 'writeDurably');
      await expectCode(() => file.sync(), 'closed', 'sync');
      await expectCode(() => file.size(), 'closed', 'size');
      await expectCode(() => file.truncate(0), 'closed', 'truncate');
    },
  },
  {
    name: 'the buffer that read returns is independent of the file',
    async run(subject) {
      const file = await created(subject, 'file', bytes(1, 2));
      (await file.read(0, 2)).fill(9);
      expectEqual(await contentOf(file), bytes(1, 2), 'the content');
      const read = await file.read(0, 2);
      await file.write([bytes(7, 7)], 0);
      expectThat(read[0] === 1, 'bytes that were read must not change with the file');
      await file.close();
    },
  },
];

export const diskConformance: readonly ConformanceCase<DiskSubject>[] = [...names, ...contents];
