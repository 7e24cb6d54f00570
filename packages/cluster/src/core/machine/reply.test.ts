import { describe, expect, test } from 'vitest';
import { decodeResponse } from '../../commands/responses.ts';
import { CoreError } from '../../protocol/errors.ts';
import type { PutResponse, RangeResponse } from '../../protocol/requests.ts';
import { plainResponse, Reply } from './index.ts';
import { StoredVersion } from './keys/stored-version.ts';
import { Bench, bytes, get, put, show } from './machine.fixture.ts';

describe('a reply', () => {
  const answer = (): Reply => {
    const bench = new Bench();
    bench.put('a', 'old');
    const response = bench.machine.range(get('a'));
    if (response instanceof CoreError) throw response;
    return Reply.of({ kind: 'put', revision: 3, prevKv: response.kvs[0] });
  };

  test('is equivalent as an object, as bytes and in stored form', () => {
    const reply = answer();
    expect(show(decodeResponse(reply.bytes))).toEqual(show(reply.value));
    expect(show(reply.kept().value)).toEqual(show(reply.value));
    expect([...reply.kept().bytes]).toEqual([...reply.bytes]);
    expect(reply.kept().weight).toBe(Reply.encoded(reply.bytes).kept().weight);
  });

  test('does not retain key versions in stored form', () => {
    const kept = answer().kept();
    expect((kept.value as PutResponse).prevKv).not.toBeInstanceOf(StoredVersion);
    expect(kept).not.toBe(answer());
    const small = Reply.of({ kind: 'put', revision: 3 });
    expect(small.kept()).toBe(small);
  });

  test('gives an in-process caller a copy of the bytes', () => {
    const bench = new Bench();
    bench.put('a', 'value');
    const range = plainResponse(bench.machine.range(get('a')) as RangeResponse);
    range.kvs[0]!.value.fill(0);
    range.kvs[0]!.key.fill(0);
    expect(bench.kv('a')!.value).toEqual(bytes('value'));
  });

  test('stays correct if its versions are compacted before it is encoded', () => {
    const bench = new Bench();
    bench.put('a', 'old');
    const reply = Reply.of({
      kind: 'put',
      revision: 3,
      prevKv: (bench.machine.range(get('a')) as RangeResponse).kvs[0],
    });
    bench.put('a', 'new');
    bench.do({ kind: 'compact', revision: 3 });
    for (let i = 0; i < 3000; i++) bench.do(put('b', 'x'.repeat(200)));
    bench.do({ kind: 'compact', revision: bench.machine.revision });
    bench.flush();
    expect(show((reply.value as PutResponse).prevKv)).toMatchObject({
      value: [...bytes('old')].join(),
      modRevision: 2,
    });
  });
});
