/** One recorded snapshot per format. Every later release must be able to read them. */
import { expect, test } from 'vitest';
import { encodeCommand, onBehalfOf } from '../../../commands/encoding.ts';
import { leaseIdOf } from '../../../protocol/lease-id.ts';
import { Bench, get, put, shown, txn } from '../machine.fixture.ts';

const SAMPLES = {
  1: 'CwAAAAFST0NRAQYGBEAAAwAAAAIFPDoAAAAECGdyZWV0aW5nBWhlbGxvAgIBAAhncmVldGluZwp3w7ZybGQg4pyTAgMCBQZ2aXNpdHMCNDEEBAEAFAAAAAUBAWEDaDoxAQpodHRwOi8vaDoyBAAAAAcFAQACAAAACAU=',
  2: 'DAAAAAFST0NRAggIBUAAAgMAAAACBTxIAAAABAhncmVldGluZwVoZWxsbwICAQAIZ3JlZXRpbmcKd8O2cmxkIOKckwIDAgUGdmlzaXRzAjQxBAQBAAZ2aXNpdHMCNDIEBQIAFAAAAAUBAWEDaDoxAQpodHRwOi8vaDoyBAAAAAcFAQACAAAACAU=',
  3: 'DAAAAAFST0NRAw0NBUAAAwMAAAACBTxIAAAABAhncmVldGluZwVoZWxsbwICAQAIZ3JlZXRpbmcKd8O2cmxkIOKckwIDAgUGdmlzaXRzAjQxBAQBAAZ2aXNpdHMCNDIEBQIAFAAAAAUBAWEDaDoxAQpodHRwOi8vaDoyBAAAAAcFAQArAAAACQABBQZzZWNyZXQBBHJvb3QEaGFzaAIBBHJvb3QCBnJlYWRlcgEAAWEBYgIAAAAIBg==',
  4: 'DAAAAAFST0NRBA4OBUAABAMAAAACBTxIAAAABAhncmVldGluZwVoZWxsbwICAQAIZ3JlZXRpbmcKd8O2cmxkIOKckwIDAgUGdmlzaXRzAjQxBAQBAAZ2aXNpdHMCNDIEBQIAFAAAAAUBAWEDaDoxAQpodHRwOi8vaDoyDQAAAAcFAQAADgEABHJvb3QrAAAACQABBQZzZWNyZXQBBHJvb3QEaGFzaAIBBHJvb3QCBnJlYWRlcgEAAWEBYgIAAAAIBg==',
  5: 'DAAAAAFST0NRBRAQBkAABQ0AAAACBTyEovbQ9Yvgpmk8WgAAAAQIZ3JlZXRpbmcFaGVsbG8CAgEACGdyZWV0aW5nCnfDtnJsZCDinJMCAwIFBnZpc2l0cwI0MQQEAQAGdmlzaXRzAjQyBAUCAARoZWxkAAYGAYSi9tD1i+CmaRQAAAAFAQFhA2g6MQEKaHR0cDovL2g6Mg0AAAAHBQEAAA4BAARyb290KwAAAAkAAQUGc2VjcmV0AQRyb290BGhhc2gCAQRyb290AgZyZWFkZXIBAAFhAWICAAAACAY=',
  6: 'DQAAAAFST0NRBhMTCAgABgANAAAAAgU8hKL20PWL4KZpPEwAAAADCGdyZWV0aW5nCnfDtnJsZCDinJMCAwIFAARoZWxkAAYGAYSi9tD1i+CmaQAGdmlzaXRzAjQyBAUCAAABeQAHBwEAAQF6AAcHAQAACAAAAAQBeAAICAEAFAAAAAUBAWEDaDoxAQpodHRwOi8vaDoyDQAAAAcFAQAADgEABHJvb3QrAAAACQABBQZzZWNyZXQBBHJvb3QEaGFzaAIBBHJvb3QCBnJlYWRlcgEAAWEBYgIAAAAIBw==',
  7: 'DQAAAAFST0NRBxQUCAgABwANAAAAAgU8hKL20PWL4KZpPEwAAAADCGdyZWV0aW5nCnfDtnJsZCDinJMCAwIFAARoZWxkAAYGAYSi9tD1i+CmaQAGdmlzaXRzAjQyBAUCAAABeQAHBwEAAQF6AAcHAQAACAAAAAQBeAAICAEAFAAAAAUBAWEDaDoxAQpodHRwOi8vaDoyDQAAAAcFAQAADgEABHJvb3QrAAAACQABBQZzZWNyZXQBBHJvb3QEaGFzaAIBBHJvb3QCBnJlYWRlcgEAAWEBYggAAAAKAzMvNwIBYQIAAAAICA==',
} as const;

/**
 * All formats hold the same base state. Format 2 adds a counter, 3 users, 4 a user's session, 5 a long lease id, 6 a
 * transaction's writes before the compact revision, and 7 an epoch record.
 */
function written(format: keyof typeof SAMPLES): Bench {
  const bench = new Bench();
  bench.do({ kind: 'member-put', member: { id: 1, name: 'a', peerAddress: 'h:1', clientUrls: ['http://h:2'] } });
  bench.do({ kind: 'lease-grant', id: 5, ttlSeconds: 60 });
  bench.put('greeting', 'hello');
  bench.put('greeting', 'wörld ✓', { lease: 5 });
  bench.do({ kind: 'session-open' });
  bench.put('visits', '41');
  if (format >= 2) {
    bench.do({ kind: 'common-version', version: format, members: [1] });
    bench.do({ kind: 'add', key: new TextEncoder().encode('visits'), by: 1 });
  }
  if (format >= 3) addUsers(bench);
  if (format >= 4) openOwned(bench);
  if (format >= 5) holdByLongLease(bench);
  if (format >= 6) compactSeveral(bench);
  if (format >= 7) bench.do({ kind: 'advance', records: [{ name: '3/7', epoch: 2, value: Uint8Array.of(97) }] });
  return bench;
}

/** Not in key order, which is how a snapshot stores them. */
function compactSeveral(bench: Bench): void {
  const { generation } = bench.machine.users.user('root')!;
  const commands = [txn([], [put('z'), put('y')]), put('x'), { kind: 'compact', revision: 8 }] as const;
  for (const one of commands) bench.applyEncoded(onBehalfOf({ name: 'root', generation }, encodeCommand(one)));
}

function addUsers(bench: Bench): void {
  const nothing = { kind: 'users', user: '', role: '', secret: '' } as const;
  const permission = { access: 'read', key: Uint8Array.of(97), rangeEnd: Uint8Array.of(98) } as const;
  bench.do({ ...nothing, action: 'add-user', user: 'root', secret: 'hash' });
  bench.do({ ...nothing, action: 'add-role', role: 'reader' });
  bench.do({ ...nothing, action: 'permit', role: 'reader', permission });
  bench.do({ ...nothing, action: 'grant-role', user: 'root', role: 'root' });
  bench.do({ ...nothing, action: 'enable', secret: 'secret' });
}

function openOwned(bench: Bench): void {
  const { generation } = bench.machine.users.user('root')!;
  bench.applyEncoded(onBehalfOf({ name: 'root', generation }, encodeCommand({ kind: 'session-open' })));
}

/** Signs the command as the user, as required once authentication is enabled. */
function holdByLongLease(bench: Bench): void {
  const { generation } = bench.machine.users.user('root')!;
  const id = leaseIdOf(7_587_862_094_211_289_348n);
  const caller = { name: 'root', generation };
  bench.applyEncoded(onBehalfOf(caller, encodeCommand({ kind: 'lease-grant', id, ttlSeconds: 60 })));
  bench.applyEncoded(onBehalfOf(caller, encodeCommand(put('held', '', { lease: id }))));
}

/** A key at revision 2, a restore that skipped to revision 1000, and a second restore that has not skipped yet. */
const WITH_GAPS = 'DgAAAAFST0NRCAEC6AdAAAkDFAAAAAQIZ3JlZXRpbmcFaGVsbG8CAgEABwAAAAsC6AfoBwACAAAACAM=';

test('reads the revision gaps of format 8', async () => {
  const bench = new Bench();
  await bench.restore([Buffer.from(WITH_GAPS, 'base64')]);
  bench.do({ kind: 'skip-revisions', floor: 2000 });
  bench.do({ kind: 'skip-revisions', floor: 3000 });
  expect(bench.machine.revisionGaps).toEqual([
    { after: 2, until: 1000 },
    { after: 1000, until: 2000 },
  ]);
  expect(shown(bench.range(get('greeting', undefined, { revision: 1000 })).kvs)).toEqual(['greeting=hello@2']);
});

test.each([1, 2, 3, 4, 5, 6, 7] as const)('reads a snapshot of format %i completely', async (format) => {
  const bench = new Bench();
  await bench.restore([Buffer.from(SAMPLES[format], 'base64')]);
  const expected = written(format);
  expect(bench.content()).toEqual(expected.content());
  const past = get('greeting', undefined, { revision: 2 });
  expect(format < 6 ? shown(bench.range(past).kvs) : bench.rangeCode(past)).toEqual(
    format < 6 ? ['greeting=hello@2'] : 'compacted',
  );
  expect(bench.hash()).toBe(expected.hash());
  expect(bench.kv('greeting')).toMatchObject({ lease: 5, version: 2 });
  expect(bench.machine.members).toEqual(expected.machine.members);
  expect(bench.machine.users.users).toEqual(expected.machine.users.users);
  expect(bench.machine.users.role('reader')).toEqual(expected.machine.users.role('reader'));
  expect(await bench.snapshot()).toEqual(await expected.snapshot());
});
