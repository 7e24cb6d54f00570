import { expect, test } from 'vitest';
import { CoreError } from '../protocol/errors.ts';
import { isEarlierRelease } from '../protocol/health.ts';
import { Operation } from '../protocol/operations.ts';
import { ClusterAdministration } from './administration.ts';
import type { Requester } from './requester.ts';

test.each(['invalid-request', 'user-empty'] as const)(
  'a member that answers newer requests with %s is ready, with unknown stores and an unknown cost of stopping',
  async (code) => {
    const ask = async (_what: string, operation: number): Promise<unknown> => {
      if (operation !== Operation.status) throw new CoreError(code, 'the operation is unknown');
      return { memberId: 1, name: 'a', raft: { leader: 1, damaged: false }, alarms: [] };
    };
    const cluster = new ClusterAdministration({ ask } as unknown as Requester);
    const health = await cluster.health();
    expect(health).toMatchObject({
      isReady: true,
      stores: [{ store: 'core', problems: [{ code: 'earlier-release', severity: 'warning' }] }],
    });
    expect(isEarlierRelease(health)).toBe(true);
    expect(await cluster.stopAdvice()).toMatchObject({ isSafe: false, cost: 'unknown' });
  },
);
