import type { Core, Principal } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import type { CallContext, Method, UnaryMethod } from './grpc/method.ts';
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
