import { ByteReader } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { Operation } from '../../protocol/operations.ts';
import type { ServerLink } from '../connection/server-link.ts';
import { type Stream, StreamTable } from './stream-table.ts';

const NOTHING = new ByteReader(new Uint8Array(0));

function watcher(): Stream & { readonly heard: number[]; begun: boolean } {
  const heard: number[] = [];
  return {
    operation: Operation.watch,
    begun: false,
    heard,
    request() {},
    item: (status) => heard.push(status),
    stop() {},
  };
}

function connection(): { readonly link: ServerLink; readonly posted: [id: number, operation: number][] } {
  const posted: [number, number][] = [];
  return { posted, link: { post: (id: number, operation: number) => posted.push([id, operation]) } as never };
}

test('a stream that returns to a connection ignores messages from its earlier registration', () => {
  const streams = new StreamTable();
  const [stream, a, b] = [watcher(), connection(), connection()];
  streams.add(stream, a.link);
  streams.resume(b.link);
  streams.resume(a.link);
  const [[first], unwatched, [second]] = a.posted as [[number, number], [number, number], [number, number]];
  expect(unwatched).toEqual([first, Operation.unwatch]);
  streams.item(first, 1, NOTHING);
  streams.item(second, 2, NOTHING);
  expect(stream.heard).toEqual([2]);
});

test('a stream ended by the server restarts with a new id, without affecting others', () => {
  const streams = new StreamTable();
  const [ended, other, { link, posted }] = [watcher(), watcher(), connection()];
  for (const stream of [ended, other]) streams.add(stream, link);
  streams.interrupted(ended);
  streams.resume(link);
  expect(new Set(posted.map(([id]) => id)).size).toBe(3);
  expect(posted.every(([, operation]) => operation === Operation.watch)).toBe(true);
});

test('detaches a stream when its connection is lost, and drops messages posted for it', () => {
  const streams = new StreamTable();
  const [stream, { link, posted }] = [watcher(), connection()];
  streams.add(stream, link);
  streams.lost(link);
  streams.post(stream, Operation.watchPause);
  expect([...streams.links]).toEqual([]);
  expect(posted).toHaveLength(1);
});
