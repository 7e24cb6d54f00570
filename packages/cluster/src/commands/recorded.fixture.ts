/**
 * The recorded encoding of every command and response, with and without each optional field. These bytes are stored in
 * logs and snapshots and exchanged between releases, so add entries but never change one.
 */
import { CoreError } from '../protocol/errors.ts';
import type { KeyValue } from '../protocol/requests.ts';
import type { SessionHeader } from './encoding.ts';
import type { Command, Response } from './table.ts';

const text = new TextEncoder();
const a: Uint8Array = text.encode('a');
const b: Uint8Array = text.encode('b');
const value: Uint8Array = text.encode('value');
const member = { id: 300, name: 'n1', peerAddress: 'h:1', clientUrls: ['http://h:2', 'http://h:3'] };

export const RECORDED_HEADER: SessionHeader = { session: 5, sequence: 300, acknowledgedBelow: 299 };

export const RECORDED_COMMANDS: readonly (readonly [command: Command, hex: string])[] = [
  [{ kind: 'put', key: a, value }, '010001610576616c7565'],
  [{ kind: 'put', key: a, value, lease: 2 ** 52, prevKv: true }, '0109016180808080808080080576616c7565'],
  [{ kind: 'put', key: a, value: new Uint8Array(0), ignoreValue: true, ignoreLease: true }, '0106016100'],
  [{ kind: 'delete-range', key: a }, '02000161'],
  [{ kind: 'delete-range', key: a, rangeEnd: b, prevKv: true }, '020301610162'],
  [
    {
      kind: 'txn',
      compare: [
        { key: a, target: 'value', result: 'equal', operand: value },
        { key: a, rangeEnd: b, target: 'mod', result: 'greater', operand: 7 },
      ],
      success: [
        { kind: 'put', key: a, value },
        { kind: 'txn', compare: [], success: [{ kind: 'delete-range', key: b }], failure: [] },
      ],
      failure: [{ kind: 'range', key: a, rangeEnd: b, limit: 3, revision: 9, sortOrder: 'descend', sortTarget: 'mod' }],
    },
    '03021801610576616c756591016101620702010001610576616c7565030001020001620001140f01610162030923',
  ],
  [{ kind: 'compact', revision: 1000 }, '04a80f'],
  [{ kind: 'lease-grant', id: 0, ttlSeconds: 60 }, '05003c'],
  [{ kind: 'drain', request: { kind: 'lease-grant', id: 0, ttlSeconds: 60 } }, '1205003c'],
  [{ kind: 'lease-revoke', id: 7 }, '060700'],
  [{ kind: 'lease-revoke', id: 7, leaderTerm: 3 }, '060703'],
  [{ kind: 'alarm', action: 'deactivate', alarm: 'corrupt', memberId: 300 }, '070101ac02'],
  [{ kind: 'member-put', member }, '08ac02026e3103683a31020a687474703a2f2f683a320a687474703a2f2f683a33'],
  [{ kind: 'member-remove', id: 300 }, '09ac02'],
  [{ kind: 'session-open' }, '0a'],
  [{ kind: 'session-close', session: 5 }, '0b05'],
  [{ kind: 'lease-epoch', term: 3 }, '0c03'],
  [{ kind: 'common-version', version: 2, members: [1, 300] }, '0d020201ac02'],
  [{ kind: 'advance', records: [{ name: '3/7', epoch: 300, value: a }] }, '110103332f37ac020161'],
  [{ kind: 'skip-revisions', floor: 300 }, '13ac02'],
  [{ kind: 'add', key: a, by: 1 }, '0e016101'],
  [{ kind: 'add', key: a, by: -300 }, '0e0161eb04'],
  [{ kind: 'users', action: 'add-user', user: 'ann', role: '', secret: 'hash' }, '0f0203616e6e00046861736800'],
  [
    {
      kind: 'users',
      action: 'permit',
      user: '',
      role: 'r',
      secret: '',
      permission: { access: 'write', key: a, rangeEnd: b },
    },
    '0f0900017200010101610162',
  ],
];

const kv: KeyValue = { key: a, value, createRevision: 2, modRevision: 300, version: 4, lease: 7 };

export const RECORDED_ANSWERS: readonly (readonly [answer: Response | CoreError, hex: string])[] = [
  [{ kind: 'put', revision: 300 }, '01ac0200'],
  [{ kind: 'put', revision: 300, prevKv: kv }, '01ac020101610576616c756502ac020407'],
  [{ kind: 'delete-range', revision: 300, deleted: 1, prevKvs: [kv] }, '02ac02010101610576616c756502ac020407'],
  [{ kind: 'range', revision: 300, kvs: [kv], more: true, count: 2 }, '14ac0201020101610576616c756502ac020407'],
  [
    {
      kind: 'txn',
      revision: 300,
      succeeded: true,
      responses: [
        { kind: 'put', revision: 300 },
        { kind: 'txn', revision: 0, succeeded: false, responses: [] },
      ],
    },
    '03ac02010201ac020003000000',
  ],
  [{ kind: 'compact', revision: 300 }, '04ac02'],
  [{ kind: 'lease-grant', revision: 300, id: 7, ttlSeconds: 60 }, '05ac02073c'],
  [{ kind: 'lease-revoke', revision: 300 }, '06ac02'],
  [{ kind: 'alarm', revision: 300, alarms: [{ alarm: 'no-space', memberId: 300 }] }, '07ac020100ac02'],
  [
    { kind: 'member', revision: 300, members: [member] },
    '15ac0201ac02026e3103683a31020a687474703a2f2f683a320a687474703a2f2f683a33',
  ],
  [{ kind: 'session', revision: 300, session: 5 }, '16ac0205'],
  [{ kind: 'lease-epoch', revision: 300, term: 3 }, '17ac0203'],
  [{ kind: 'common-version', revision: 300, version: 2 }, '0dac0202'],
  [{ kind: 'advance', revision: 300, records: [{ name: '3/7', epoch: 2, value: a }] }, '11ac020103332f37020161'],
  [{ kind: 'skip-revisions', revision: 300 }, '13ac02'],
  [{ kind: 'add', revision: 300, value: -7 }, '0eac0246'],
  [{ kind: 'users', revision: 300, authRevision: 7 }, '0fac0207'],
  [new CoreError('no-leader', 'none', { retryable: true, outcome: 'unknown' }), '7f100201046e6f6e65'],
];
