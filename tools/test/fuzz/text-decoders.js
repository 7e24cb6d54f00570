/** Fuzz targets for text formats: histories, fault schedules, lab links and addresses. */
import { readFileSync } from 'node:fs';
import * as actorFrames from '../../../packages/actors/src/calls/frames.ts';
import { MembersFile } from '../../../packages/cluster/src/node/membership/members-file.ts';
import * as addresses from '../../../packages/cluster/src/protocol/addresses.ts';
import { replaceText } from '../../../packages/cluster/src/storage/text-file.ts';
import { parametersIn, readBody } from '../../../packages/dashboard/src/http/body.ts';
import { parseTypedKey } from '../../../packages/dashboard/src/page/cluster/calls/key.ts';
import { formatRoute, parseRoute } from '../../../packages/dashboard/src/page/cluster/route.ts';
import * as sections from '../../../packages/dashboard/src/page/views/route.ts';
import { parseTime } from '../../../packages/dashboard/src/times.ts';
import {
  DEFAULT_LINK as DEFAULT_DATA_LINK,
  formatDataLink,
  readDataLink,
} from '../../../packages/lab/src/data/link.ts';
import { DEFAULT_LINK, formatLink, readLink } from '../../../packages/lab/src/link/lab-link.ts';
import * as discovery from '../../../packages/patterns/src/discovery/index.ts';
import { formatScenario, readScenario } from '../../../packages/scenarios/src/core/index.ts';
import { formatQuorumSetting, parseQuorumSetting } from '../../../packages/scenarios/src/store/measure/setting.ts';
import {
  kvVocabulary,
  readBankHistory,
  readHistory,
  readListAppendHistory,
  registerVocabulary,
} from '../../../packages/sim/src/check/index.ts';
import { SimDisk } from '../../../packages/sim/src/disk/index.ts';
import { formatFaults, parseFaults } from '../../../packages/sim/src/nemesis/index.ts';
import { streamOf, text } from './inputs.js';

/** @import { Decoder } from './decoders.js' */

const sample = (/** @type {string} */ name) =>
  readFileSync(new URL(`../../../packages/sim/src/check/testdata/${name}`, import.meta.url)).subarray(0, 2000);
const faults = /** @type {const} */ ([
  { kind: 'kill', atMs: 400, forMs: 20, nodes: ['n1'] },
  { kind: 'cut', atMs: 1, forMs: 2, shape: 'one', cuts: [{ from: 'n1', to: 'n2' }] },
]);

/** @param {Uint8Array} input */
async function members(input) {
  const disk = new SimDisk();
  await disk.makeDirectory('/data');
  await replaceText(disk, '/data', 'members.json', input.toString());
  return new MembersFile({ disk, log: { debug() {}, info() {}, warn() {}, error() {} } }, '/data').read();
}

/** @type {Readonly<Record<string, Decoder>>} */
export const TEXTS = {
  'register histories': {
    errors: ['HistoryFormatError'],
    samples: [sample('register-ok.txt')],
    decode: (input) => readHistory(input.toString(), registerVocabulary),
  },
  'key-value histories': {
    errors: ['HistoryFormatError'],
    samples: [sample('kv-ok.edn')],
    decode: (input) => readHistory(input.toString(), kvVocabulary),
  },
  'actor frames': {
    errors: ['WireError'],
    samples: [
      '{"version":1,"requests":[[1,500,{"kind":"call","actor":"cart/ann","method":"add","args":"[1]","id":{"caller":"a","sequence":1,"floor":1,"expiresAt":9}}]],"responses":[[2,{"kind":"done","outcome":"=1"}]]}',
    ],
    decode: (input) => actorFrames.decodeFrame(input),
  },
  'service instances': {
    errors: [],
    samples: [
      discovery.encodeInstanceRecord({
        instance: discovery.serviceInstance({ service: 'orders', id: 'a', address: '::1', port: 80, tags: ['v1'] }),
        ttlMs: 10_000,
      }),
    ],
    decode: (input) => discovery.decodeInstanceRecord(input.toString()),
  },
  'list-append histories': {
    errors: ['HistoryFormatError'],
    samples: [
      '{:process 0 :type :invoke :value [[:r 1 nil]]}\n{:process 0 :type :ok :value [[:append 1 2] [:r 1 [2]]]}',
    ],
    decode: (input) => readListAppendHistory(input.toString()),
  },
  'bank histories': {
    errors: ['HistoryFormatError'],
    samples: [
      '{:process 0 :type :invoke :f :transfer :value {:from 0 :to 1 :amount 2}}',
      '{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value {0 1, 1 nil}}',
    ],
    decode: (input) => readBankHistory(input.toString()),
  },
  faults: {
    errors: ['SyntaxError', 'RangeError'],
    samples: [formatFaults(faults)],
    decode: (input) => parseFaults(input.toString()),
    encode: formatFaults,
  },
  scenarios: {
    errors: ['SyntaxError', 'RangeError'],
    samples: [
      formatScenario({
        nodes: 3,
        families: ['kill'],
        scenario: { shape: { users: 2 }, raft: { reads: 'lease' } },
        faults,
      }),
    ],
    decode: (input) => readScenario(JSON.parse(input.toString())),
    encode: formatScenario,
  },
  'lab links': {
    errors: ['RangeError'],
    samples: [
      formatLink({ ...DEFAULT_LINK, without: [1, 2], interventions: [{ atMs: 1200, kind: 'kill', node: 'n1' }] }),
    ],
    decode: (input) => readLink(input.toString()),
    encode: formatLink,
  },
  'data lab links': {
    errors: ['RangeError'],
    samples: [formatDataLink({ ...DEFAULT_DATA_LINK, atMs: 6000 })],
    decode: (input) => readDataLink(input.toString()),
    encode: formatDataLink,
  },
  'quorum settings': {
    errors: ['RangeError'],
    samples: ['3/2/2', '3/1/1/sloppy'],
    decode: (input) => parseQuorumSetting(input.toString()),
    encode: formatQuorumSetting,
  },
  'dashboard links': {
    errors: [],
    samples: [formatRoute({ view: 'keys', under: 'a/', from: 'a/b', open: 'a/c%', revision: 3 })],
    decode: (input) => parseRoute(input.toString()),
    encode: formatRoute,
  },
  'links to dashboard sections': {
    errors: [],
    samples: [sections.formatRoute({ section: 'queues', params: { queue: 'a&b', state: 'dead' } })],
    decode: (input) => sections.parseRoute(input.toString()),
    encode: sections.formatRoute,
  },
  'bodies of dashboard actions': {
    errors: ['HttpError'],
    samples: [JSON.stringify({ queue: 'mail', id: 'a' })],
    decode: async (input) => parametersIn(await readBody(streamOf(input))),
  },
  'typed keys': {
    errors: [],
    samples: ['a/b\\x00\\u{1f44b}\\\\'],
    decode: (input) => parseTypedKey(input.toString()),
  },
  'typed times': {
    errors: [],
    samples: ['2030-01-31 9:00:01.5 +02:00', 'yesterday 4:40 pm', '1h30m', '2 days ago'],
    decode: (input) => parseTime(input.toString(), new Date(0)),
  },
  addresses: {
    errors: ['RangeError', 'CoreError'],
    samples: ['n1:7410', '[::1]:7410'],
    decode: (input) => addresses.parseAddress(input.toString()),
    encode: addresses.formatAddress,
  },
  'members files': {
    errors: [],
    samples: [text('[{"id":1,"name":"n1","peerAddress":"n1:1","clientUrls":[]}]')],
    decode: members,
  },
};
