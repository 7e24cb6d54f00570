import { describe, expect, test, vi } from 'vitest';
import { InvariantError } from '../../base/index.ts';
import {
  compose,
  FailedAnswer,
  failedResponse,
  isTransient,
  Pipeline,
  ResilienceError,
  retryAfterMs,
  type Stage,
} from '../index.ts';

const noon = (): number => Date.UTC(2015, 9, 21, 12);
const error = (fields: object, message = 'what'): Error => Object.assign(new Error(message), fields);
const named = (name: string, message = 'what'): Error => Object.assign(new Error(message), { name });
const response = (status: number): FailedAnswer => new FailedAnswer({ status });

describe('isTransient accepts', () => {
  test.each([
    ...['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN', 'EHOSTUNREACH', 'EHOSTDOWN', 'ENETUNREACH', 'ENETDOWN'],
    ...['UND_ERR_CONNECT_TIMEOUT', 'ConnectionRefused', 'ECONNRESET', 'ECONNABORTED', 'ETIMEDOUT', 'ESOCKETTIMEDOUT'],
    ...['EPIPE', 'ENETRESET', 'ERR_NETWORK', 'ERR_SOCKET_CLOSED', 'ERR_STREAM_PREMATURE_CLOSE'],
    ...['ERR_HTTP2_STREAM_ERROR', 'UND_ERR_SOCKET', 'UND_ERR_HEADERS_TIMEOUT', 'UND_ERR_BODY_TIMEOUT'],
    ...['ConnectionClosed', 'PROTOCOL_CONNECTION_LOST', 'ER_LOCK_DEADLOCK', 'ER_LOCK_WAIT_TIMEOUT'],
    ...['08006', '40001', '40P01', '53300', '57P01', '57P02', '57P03', '55P03'],
  ])('the code %s, on an error or its cause', (code) => {
    expect(isTransient(error({ code }))).toBe(true);
    expect(isTransient(new TypeError('what', { cause: error({ code }) }))).toBe(true);
  });

  test.each([
    ['a deadlock in SQL Server', { code: 'EREQUEST', number: 1205 }],
    ['a MySQL with too many connections', { code: 'ER_CON_COUNT_ERROR', errno: 1040, sqlState: '08004' }],
    ['a transaction that MySQL rolled back', { code: 'ER_TRANSACTION_ROLLBACK_DURING_COMMIT', sqlState: '40000' }],
    ['a busy SQLite of Node.js', { code: 'ERR_SQLITE_ERROR', errcode: 517 }],
    ['a busy SQLite', { code: 'SQLITE_BUSY' }],
    ['a locked table of SQLite', { code: 'SQLITE_LOCKED_SHAREDCACHE' }],
    ['a deadlock, by Prisma', { code: 'P2034' }],
    ['a conflict in MongoDB', { code: 112, errorLabels: ['TransientTransactionError'] }],
    ['a slow Cassandra', { code: 0x1200 }],
    ['gRPC UNAVAILABLE', { code: 14, details: 'no connection' }],
    ['gRPC DEADLINE_EXCEEDED', { code: 4, details: 'too slow' }],
    [
      'an exhausted quota with a retry delay',
      { code: 8, details: 'quota', metadata: new Map([['grpc-retry-pushback-ms', ['70']]]) },
    ],
    ['code 503 from a cloud API', { code: 503 }],
    ['code 0', { code: 0 }],
    ['a command that failed', { code: 1, cmd: 'git fetch' }],
  ])('%s, also as a cause', (_what, fields) => {
    expect(isTransient(error(fields))).toBe(true);
    expect(isTransient(new Error('what', { cause: error(fields) }))).toBe(true);
  });

  test.each([
    ['a duplicate key in MongoDB', { code: 11_000, errorLabels: [] }],
    ['a wrong type in MongoDB', { code: 14 }],
    ['gRPC INVALID_ARGUMENT', { code: 3, details: 'no such field' }],
    ['gRPC UNAUTHENTICATED', { code: 16, details: 'bad token' }],
    ['a quota that is used up', { code: 8, details: 'quota' }],
    [
      'an exhausted quota with a negative pushback',
      { code: 8, details: 'quota', metadata: new Map([['grpc-retry-pushback-ms', ['-1']]]) },
    ],
    ['an invalid object name in SQL Server', { code: 'EREQUEST', number: 208 }],
    ['a duplicate key in MySQL', { code: 'ER_DUP_ENTRY', errno: 1062, sqlState: '23000' }],
    ['a constraint violation in SQLite', { code: 'SQLITE_CONSTRAINT', errno: 19 }],
  ])('not %s, nor as a cause', (_what, fields) => {
    expect(isTransient(error(fields))).toBe(false);
    expect(isTransient(new Error('what', { cause: error(fields) }))).toBe(false);
  });

  test.each(['ENOENT', '23505', '42P01', '57P04', '055P03', '408001', '55P031', 'ERR_INVALID_URL'])(
    'not the code %s',
    (code) => {
      expect(isTransient(error({ code }))).toBe(false);
    },
  );

  test('transient HTTP statuses, on a response or an error', () => {
    const statuses = Array.from({ length: 500 }, (_, i) => i + 100);
    const passing = [408, 429, 502, 503, 504];
    expect(statuses.filter((status) => isTransient(response(status)))).toEqual(passing);
    expect(statuses.filter((status) => isTransient(error({ status })))).toEqual(passing);
    expect(isTransient(error({ statusCode: 404 }))).toBe(false);
    expect(isTransient(error({ response: { status: 404 } }))).toBe(false);
    expect(isTransient(error({ response: { statusCode: 404 } }))).toBe(false);
    // Not an HTTP status, so it is ignored.
    for (const status of [99, 600, '404']) expect(isTransient(error({ status }))).toBe(true);
    expect(isTransient(new FailedAnswer('partial'))).toBe(true);
  });

  test.each([
    'fetch failed',
    'Failed to fetch',
    'Load failed',
    'Network request failed',
    'NetworkError when attempting to fetch resource.',
    'The network connection was lost.',
    'The Internet connection appears to be offline.',
    'error sending request for url (http://a/)',
    'terminated',
  ])('the fetch network error %s', (message) => {
    expect(isTransient(new TypeError(message))).toBe(true);
    expect(isTransient(new TypeError(`not ${message} at all`))).toBe(false);
  });

  test('unrecognised errors, but not programming errors', () => {
    for (const told of ['away', 7, null, undefined, new Error('away'), {}]) expect(isTransient(told)).toBe(true);
    for (const name of ['TypeError', 'ReferenceError', 'SyntaxError', 'RangeError', 'URIError', 'EvalError'])
      expect(isTransient(named(name))).toBe(false);
    expect(isTransient(new InvariantError('what'))).toBe(false);
  });

  test('the retryable property in preference to other fields', () => {
    expect(isTransient(error({ retryable: false }))).toBe(false);
    expect(isTransient(error({ retryable: true, status: 404 }))).toBe(true);
    expect(isTransient(named('AbortError'))).toBe(false);
    expect(isTransient(named('TimeoutError'))).toBe(true);
    expect(isTransient(ResilienceError.of('timed-out', 'what'))).toBe(true);
    expect(isTransient(ResilienceError.of('circuit-open', 'what'))).toBe(false);
  });

  test('a non-idempotent request only if it had no effect', () => {
    for (const method of ['POST', 'patch']) {
      expect(isTransient(error({ code: 'ECONNREFUSED' }), method)).toBe(true);
      expect(isTransient(new TypeError('fetch failed', { cause: error({ code: 'ENOTFOUND' }) }), method)).toBe(true);
      expect(isTransient(response(429), method)).toBe(true);
      expect(isTransient(ResilienceError.of('bulkhead-full', 'what'), method)).toBe(true);
      expect(isTransient(ResilienceError.of('circuit-open', 'what'), method)).toBe(false);
      expect(isTransient(ResilienceError.of('timed-out', 'what'), method)).toBe(false);
      expect(isTransient(response(503), method)).toBe(false);
      for (const other of [error({ code: 'ECONNRESET' }), new Error('what'), error({ code: '' }), 'away', null])
        expect(isTransient(other, method)).toBe(false);
      const gaveUp = Object.assign(named('AbortError'), { code: 'ECONNREFUSED' });
      expect(isTransient(gaveUp, method)).toBe(false);
    }
    for (const method of ['get', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE', 'QUERY'])
      expect(isTransient(response(503), method)).toBe(true);
  });

  test('the method recorded by client libraries', () => {
    const request = { method: 'POST' };
    for (const fields of [
      { request },
      { config: request },
      { options: request },
      { response: { config: request } },
      { response: { request } },
    ]) {
      expect(isTransient(error(fields), 'GET')).toBe(false);
      expect(isTransient(new FailedAnswer({ status: 503, ...fields }))).toBe(false);
    }
    expect(isTransient(error({ request: { method: 7 }, config: { method: 'GET' } }), 'POST')).toBe(true);
  });
});

describe('Retry-After', () => {
  const headers = (fields: Record<string, string>): object => ({ headers: new Map(Object.entries(fields)) });
  test.each([
    [{ 'retry-after': '7' }, 7_000],
    [{ 'retry-after': ' 1.5 ' }, 1_500],
    [{ 'retry-after': 'Wed, 21 Oct 2015 12:00:10 GMT' }, 10_000],
    [{ 'retry-after': 'Wed, 21 Oct 2015 11:00:00 GMT' }, 0],
    [{ 'retry-after': 'Wed, 21 Oct 2015 12:00:10 GMT', date: 'Wed, 21 Oct 2015 12:00:07 GMT' }, 3_000],
    [{ 'retry-after': '-3' }, undefined],
    [{ 'retry-after': 'soon' }, undefined],
    [{ 'retry-after': '7 s' }, undefined],
    [{}, undefined],
  ])('%j', (fields, ms) => {
    expect(retryAfterMs(headers(fields), noon)).toBe(ms);
    expect(retryAfterMs({ headers: fields }, noon)).toBe(ms);
    expect(retryAfterMs(error({ response: headers(fields) }), noon)).toBe(ms);
  });

  test('reads a date without a zone as GMT', () => {
    const parse = vi.spyOn(Date, 'parse');
    const ms = retryAfterMs(headers({ 'retry-after': 'Wed Oct 21 12:00:10 2015' }), noon);
    const [read] = parse.mock.calls[0]!;
    parse.mockRestore();
    expect([ms, read]).toEqual([10_000, 'Wed Oct 21 12:00:10 2015 GMT']);
  });

  test('is undefined without headers', () => {
    for (const value of [undefined, null, 'text', {}, { headers: null }, { headers: { get: () => null } }])
      expect(retryAfterMs(value, noon)).toBe(undefined);
  });
});

describe('a failed response', () => {
  const busy = { status: 503, headers: { 'retry-after': '7' } };

  test('has status 408, 429 or 5xx', () => {
    expect(failedResponse(busy, noon)).toEqual(new FailedAnswer(busy, 7_000));
    const failing = (status: unknown): boolean => failedResponse({ status, headers: {} }, noon) !== undefined;
    expect([200, 404, 408, 428, 429, 499, 500, 501, 599, 600, '503', undefined].filter(failing)).toEqual([
      408, 429, 500, 501, 599,
    ]);
    for (const other of [null, undefined, 503, 'busy', { status: 503 }, { status: 503, headers: null }])
      expect(failedResponse(other, noon)).toBe(undefined);
  });

  test('counts as a failure for policies, but is returned to the caller', async () => {
    const failureIn = (answer: unknown): FailedAnswer | undefined =>
      answer === 'bad' ? new FailedAnswer(answer) : undefined;
    const seen: unknown[] = [];
    const watch = {
      bind: (next: Stage): Stage => ({
        start: (call, sink) =>
          next.start(call, {
            succeed: (value) => {
              seen.push(['good', value]);
              sink.succeed(value);
            },
            fail: (failure) => {
              seen.push(['failed', failure]);
              sink.fail(failure);
            },
          }),
      }),
    };
    for (const endsWithAttempts of [true, false]) {
      const guarded = new Pipeline([{ ...watch, endsWithAttempts }], { failureIn });
      expect(await guarded.run(async () => 'bad')).toBe('bad');
      expect(await guarded.run(() => 'bad')).toBe('bad');
      expect(await guarded.run(async () => 'good')).toBe('good');
      const failed = ['failed', new FailedAnswer('bad')];
      expect(seen.splice(0)).toEqual([failed, failed, ['good', 'good']]);
    }
    expect(await compose().run(() => 'bad')).toBe('bad');
  });

  test('fails the call if failureIn throws', async () => {
    const problem = new Error('cannot tell');
    const guarded = new Pipeline([], {
      failureIn() {
        throw problem;
      },
    });
    await expect(guarded.run(async () => 1)).rejects.toBe(problem);
    await expect(guarded.run(() => 1)).rejects.toBe(problem);
  });
});
