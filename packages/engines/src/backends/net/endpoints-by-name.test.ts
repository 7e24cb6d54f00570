import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import { Endpoints } from './endpoints.ts';

test('concurrent connections share one DNS lookup, and later ones make a new one', async () => {
  const [own, names] = [dns.lookup, [] as string[]];
  const replace = (lookup: unknown): void => {
    dns.lookup = lookup as typeof own;
    syncBuiltinESMExports();
  };
  replace((host: string, _options: object, done: (error: Error) => void) => {
    names.push(host);
    setTimeout(done, 50, new Error('getaddrinfo EAI_AGAIN'));
  });
  onTestFinished(() => replace(own));
  const endpoints = new Endpoints('etcd', ['http://mute.example:2379'], '');
  const ask = (): Promise<void> => expect(endpoints.ask({ method: 'GET', path: '/' })).rejects.toThrow('EAI_AGAIN');
  await Promise.all(Array.from({ length: 20 }, ask));
  await ask();
  expect(names).toEqual(['mute.example', 'mute.example']);
});
