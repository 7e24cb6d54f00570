import { expect, test } from 'vitest';
import { Refusal, translated } from './json-calls.ts';

test.each([
  [1, 'grpc: the client connection is closing', 'unavailable'],
  [2, 'raft proposal dropped', 'unavailable'],
  [2, 'context canceled', 'unavailable'],
  [3, 'etcdserver: key is not provided', 'refused'],
])('what etcd says with the code %i, "%s", is %s', (grpcCode, message, code) => {
  expect(translated(new Refusal(grpcCode, message))).toMatchObject({ code });
});
