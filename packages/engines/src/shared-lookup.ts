import { lookup } from 'node:dns';
import type { LookupFunction } from 'node:net';

type Done = Parameters<LookupFunction>[2];

const asked = new Map<string, Done[]>();

/** As `dns.lookup`, but one question at a time for each name: Node.js has two threads for them, and a name that is not answered must not take both from all others. */
export const sharedLookup: LookupFunction = (host, options, done) => {
  const question = JSON.stringify([host, options]);
  const waiting = asked.get(question);
  if (waiting !== undefined) return void waiting.push(done);
  const all = [done];
  lookup(host, options, (...answer) => {
    asked.delete(question);
    for (const each of all) each(...answer);
  });
  asked.set(question, all);
};
