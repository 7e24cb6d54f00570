/** Generates random sequences of all kinds of etcd requests. */

import * as fc from 'fast-check';
import { HASH_KV } from '../../../../bench/etcd-client/index.ts';
import { at, type Operation, operation, type Revision, revision } from './operations.fixture.ts';
import { serviceOperation } from './service-operations.fixture.ts';
import { userOperation } from './user-operations.fixture.ts';

export type Step =
  | { readonly do: 'call'; readonly as: string; readonly operation: Operation }
  | { readonly do: 'log in'; readonly name: string }
  | { readonly do: 'watch'; readonly as: string; readonly watch: WatchStep }
  | { readonly do: 'cancel'; readonly as: string; readonly watchId: number }
  | { readonly do: 'progress'; readonly as: string }
  | { readonly do: 'renew'; readonly as: string; readonly id: number };

export interface WatchStep {
  readonly key: string;
  readonly rangeEnd: string;
  readonly start: Revision;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  readonly filters: readonly number[];
  readonly watchId: number;
}

export interface Sequence {
  readonly users: boolean;
  readonly steps: readonly Step[];
}

const watch: fc.Arbitrary<WatchStep> = fc.record({
  key: fc.constantFrom('a', 'b', 'c', 'ab', 'd', '', '\0'),
  rangeEnd: fc.constantFrom('', '', 'b', 'c', 'z', '\0', 'A'),
  start: revision,
  prevKv: fc.boolean(),
  fragment: fc.boolean(),
  progressNotify: fc.boolean(),
  filters: fc.constantFrom<readonly number[]>([], [], [], [0], [1], [0, 1], [1, 1], [2]),
  watchId: fc.constantFrom(0, 0, 0, 0, 1, 5, -1, -7, 2 ** 40),
});

const hash: fc.Arbitrary<Operation> = revision.map((wanted) => ({
  method: HASH_KV,
  request: (moment) => ({ revision: at(wanted, moment) }),
}));

function stepBy(caller: fc.Arbitrary<string>, users: boolean): fc.Arbitrary<Step> {
  const call = (one: fc.Arbitrary<Operation>): fc.Arbitrary<Step> =>
    fc.record({ do: fc.constant('call' as const), as: caller, operation: one });
  return fc.oneof(
    { weight: 60, arbitrary: call(operation) },
    { weight: 2, arbitrary: call(hash) },
    { weight: 5, arbitrary: call(serviceOperation) },
    { weight: users ? 25 : 2, arbitrary: call(userOperation) },
    {
      weight: users ? 5 : 0,
      arbitrary: fc.record({ do: fc.constant('log in' as const), name: fc.constantFrom('root', 'ann', 'bob') }),
    },
    { weight: 6, arbitrary: fc.record({ do: fc.constant('watch' as const), as: caller, watch }) },
    {
      weight: 2,
      arbitrary: fc.record({
        do: fc.constant('cancel' as const),
        as: caller,
        watchId: fc.constantFrom(0, 1, 2, 5, -1, 99),
      }),
    },
    { weight: 1, arbitrary: fc.record({ do: fc.constant('progress' as const), as: caller }) },
    {
      weight: 2,
      arbitrary: fc.record({ do: fc.constant('renew' as const), as: caller, id: fc.constantFrom(1, 2, 3, 4, 0, -1) }),
    },
  );
}

const steps = (one: fc.Arbitrary<Step>): fc.Arbitrary<Step[]> =>
  fc.array(one, { minLength: 10, maxLength: 40, size: 'max' });
const nobody = fc.constant('nobody');
const somebody = fc.constantFrom('root', 'root', 'root', 'ann', 'ann', 'ann', 'bob', 'bob', 'nobody', 'a liar');

export const sequence: fc.Arbitrary<Sequence> = fc.oneof(
  { weight: 2, arbitrary: fc.record({ users: fc.constant(false), steps: steps(stepBy(nobody, false)) }) },
  { weight: 1, arbitrary: fc.record({ users: fc.constant(true), steps: steps(stepBy(somebody, true)) }) },
);
