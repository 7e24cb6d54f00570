import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { consul } from './index.ts';

test('invalid options are refused with advice', () => {
  expect(() => consul(undefined as never)).toThrow("consul({ endpoints: ['http://127.0.0.1:8500'] })");
  expect(() => consul({ endpoints: [] })).toThrow(
    'endpoints must be an array of addresses such as http://127.0.0.1:8500',
  );
  expect(() => consul({ endpoints: ['127.0.0.1:8500'], prefix: '' })).toThrow('prefix must not be empty');
  expect(() => consul({ endpoints: ['127.0.0.1:8500'], token: 'ab\u200b' })).toThrow(
    'not allowed in an HTTP header, at position 3',
  );
  expect(() => consul({ endpoints: ['127.0.0.1:8500'], ttlMinMs: 0 })).toThrow('ttlMinMs must be a number > 0');
});

test.each([
  [404, 'no such page', 'refused', 'check that this is the HTTP address of Consul'],
  [200, '<p>Back soon', 'refused', 'check that this is the HTTP address of Consul'],
  [403, 'Permission denied', 'refused', 'use a token with write access to sessions and to the keys under the prefix'],
  [409, '{"Errors":[{"OpIndex":0,"What":"Permission denied"}]}', 'refused', 'use a token with write access'],
  [200, '{"Results":[]}', 'refused', 'permission denied to read quorate/record/x'],
  [409, '<p>Conflict', 'refused', 'check that this is the HTTP address of Consul'],
  [413, 'Request body too large', 'refused', 'Request body too large: store less data per record'],
  [500, 'No cluster leader', 'unavailable', 'No cluster leader'],
])('a response with status %i is %s', async (status, text, code, message) => {
  const server = createServer((_request, response) => response.writeHead(status).end(text));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const asked = consul({ endpoints: [`127.0.0.1:${port}`] }).backend.records.get('x');
  await expect(asked).rejects.toMatchObject({ code, message: expect.stringContaining(message) });
  server.close();
});

test.each([
  [200, '<p>Back soon'],
  [200, '{"status":"maintenance"}'],
  [204, ''],
  [302, '<p>Back soon'],
  [404, '<p>No session here'],
])('status %i with %s is an outage if Consul has responded before', async (status, text) => {
  const answers: [number, string][] = [
    [200, '{"Results":[{"KV":{"Key":"x","ModifyIndex":1}}]}'],
    [status, text],
  ];
  const server = createServer((_request, response) => response.writeHead(answers[0]![0]).end(answers.shift()![1]));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { records } = consul({ endpoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`] }).backend;
  await records.list('x');
  await expect(records.get('x')).rejects.toMatchObject({ code: 'unavailable' });
  server.close();
});

test('a key name that Consul quotes is not mistaken for its message', async () => {
  const text = JSON.stringify({ Errors: [{ OpIndex: 0, What: `key "permission denied" doesn't exist` }] });
  const server = createServer((_request, response) => response.writeHead(409).end(text));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { records } = consul({ endpoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`] }).backend;
  expect(await records.get('permission denied')).toBeUndefined();
  server.close();
});

test('keys that were hidden until a permission was just restored are listed', async () => {
  const answers = ['[]', 'null', '[{"KV":{"Key":"quorate/record/x","ModifyIndex":1}}]'];
  await using server = createServer((_request, response) => response.end(`{"Results":${answers.shift()}}`));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { records } = consul({ endpoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`] }).backend;
  expect(await records.list('')).toEqual([{ key: 'x', revision: 1n }]);
});
