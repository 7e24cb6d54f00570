/**
 * Generates random Lock, Election, Cluster and Maintenance requests whose responses are comparable between clusters.
 */

import * as fc from 'fast-check';
import {
  ALARM,
  CAMPAIGN,
  DEFRAGMENT,
  HEALTH_CHECK,
  LEADER,
  LOCK,
  MEMBER_ADD,
  MEMBER_PROMOTE,
  MEMBER_REMOVE,
  MEMBER_UPDATE,
  MOVE_LEADER,
  PROCLAIM,
  RESIGN,
  UNLOCK,
} from '../../../../bench/etcd-client/index.ts';
import type { Operation } from './operations.fixture.ts';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
/** Lock and election names. Their queue keys sort among the keys that other operations write. */
const name = fc.constantFrom('a', 'b', 'ab').map(bytes);
const lease = fc.oneof(
  { weight: 9, arbitrary: fc.integer({ min: 1, max: 4 }) },
  { weight: 1, arbitrary: fc.constantFrom(99, -1) },
);
const value = fc.constantFrom('', '1', '2').map(bytes);
const place = fc.record({ name, lease }).map((one) => bytes(`${one.name}/${one.lease}`));
const leader = fc.oneof(
  { weight: 1, arbitrary: fc.constant(undefined) },
  { weight: 3, arbitrary: fc.record({ name, key: place, rev: fc.constantFrom(1, 5), lease }) },
);

const of = (method: Operation['method'], request: fc.Arbitrary<object>): fc.Arbitrary<Operation> =>
  request.map((one) => ({ method, request: () => one }));
/** Half of these requests use the key of the most recently elected leader. */
const ofLeader = (method: Operation['method'], request: fc.Arbitrary<object>): fc.Arbitrary<Operation> =>
  fc.tuple(request, leader, fc.boolean()).map(([rest, made, isReal]) => ({
    method,
    request: (moment) => ({ ...rest, leader: isReal ? (moment.leader ?? made) : made }),
  }));
const nothing = fc.constant({});
const id = fc.constantFrom(0, 1, 12_345);
const peerUrls = fc.constantFrom<readonly string[]>([], ['nonsense'], ['http://127.0.0.1'], ['http://127.0.0.1:1/x']);

export const serviceOperation: fc.Arbitrary<Operation> = fc.oneof(
  { weight: 6, arbitrary: of(LOCK, fc.record({ name, lease })) },
  { weight: 3, arbitrary: of(UNLOCK, fc.record({ key: place })) },
  { weight: 6, arbitrary: of(CAMPAIGN, fc.record({ name, lease, value })) },
  { weight: 4, arbitrary: ofLeader(PROCLAIM, fc.record({ value })) },
  { weight: 3, arbitrary: ofLeader(RESIGN, nothing) },
  { weight: 4, arbitrary: of(LEADER, fc.record({ name })) },
  { weight: 1, arbitrary: of(ALARM, fc.constant({ action: 0, memberId: 0, alarm: 0 })) },
  { weight: 1, arbitrary: of(DEFRAGMENT, nothing) },
  { weight: 1, arbitrary: of(HEALTH_CHECK, fc.constantFrom({ service: '' }, { service: 'unheard of' })) },
  { weight: 1, arbitrary: of(MEMBER_ADD, fc.record({ peerUrls, isLearner: fc.boolean() })) },
  { weight: 1, arbitrary: of(MEMBER_UPDATE, fc.record({ id, peerUrls: fc.constant(['http://127.0.0.1:1']) })) },
  { weight: 1, arbitrary: of(MEMBER_REMOVE, fc.record({ id })) },
  { weight: 1, arbitrary: of(MEMBER_PROMOTE, fc.record({ id })) },
  { weight: 1, arbitrary: of(MOVE_LEADER, fc.constant({ targetId: 12_345 })) },
);
