import { type Core, coreError, type Principal } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import type { CallContext, Method, ServerStream, StreamMethod, UnaryMethod } from './grpc/method.ts';
import { MethodsByCaller } from './methods-by-caller.ts';

test('identifies a caller by certificate before the member learns that authentication is enabled', async () => {
  const core = { users: { enabled: false, as: (who: Principal) => ({ who }) } } as unknown as Core;
  const { all } = new MethodsByCaller(core, (own) => {
    const method = { kind: 'unary', handle: async () => own } as unknown as Method;
    return new Map([['/who', method]]);
  });
  const ask = (certificate: string | undefined): Promise<unknown> => {
    const context: CallContext = {
      caller: { address: 'here', certificate },
      timeoutMs: undefined,
      metadata: () => undefined,
      onCancel() {},
    };
    return (all.get('/who') as UnaryMethod<object, unknown>).handle({}, context);
  };
  expect(await ask('ann')).toEqual({ who: 'ann' });
  expect(await ask(undefined)).toEqual({ who: undefined });
});

/** The methods of a member that accepts the token only after it has caught up, which fails if `hasLeader` is false. */
function lagging(hasLeader: boolean) {
  const ann = { name: 'ann', generation: 1 };
  let isCurrent = false;
  const users = {
    enabled: true,
    as: (who: Principal) => ({ who }),
    accepts: () => isCurrent,
    callerOf() {
      if (isCurrent) return ann;
      throw coreError('invalid-token');
    },
    async catchUp() {
      if (!hasLeader) throw coreError('no-leader');
      isCurrent = true;
    },
  };
  const heard: unknown[] = [];
  const { all } = new MethodsByCaller({ users } as unknown as Core, (own) => {
    const { who } = own as unknown as { who: Principal };
    const handle = async () => (who === ann ? 'ok' : Promise.reject(coreError('invalid-token')));
    const open = () => ({ message: (request: unknown) => heard.push([who, request]) });
    return new Map([
      ['/call', { kind: 'unary', handle }],
      ['/stream', { kind: 'stream', open }],
    ] as unknown as [string, Method][]);
  });
  const context: CallContext = { timeoutMs: undefined, metadata: () => 'token', onCancel() {} };
  const stream = { context, hold() {}, release() {}, fail: (error: unknown) => heard.push(error) };
  return {
    call: () => (all.get('/call') as UnaryMethod<object, unknown>).handle({}, context),
    async stream(): Promise<unknown[]> {
      (all.get('/stream') as StreamMethod<string, object>)
        .open(stream as unknown as ServerStream<object>)
        .message('hi');
      await new Promise((resolve) => setImmediate(resolve));
      return heard;
    },
  };
}

test('a member catches up before it refuses a token', async () => {
  expect(await lagging(true).call()).toBe('ok');
  expect(await lagging(true).stream()).toMatchObject([[{ name: 'ann' }, 'hi']]);
});

test('a member that cannot catch up answers an unknown token with a retryable error', async () => {
  await expect(lagging(false).call()).rejects.toMatchObject({ retryable: true });
  expect(await lagging(false).stream()).toMatchObject([{ retryable: true }]);
});
