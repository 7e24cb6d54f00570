/** Fuzz targets for text formats: histories, fault schedules, lab links and addresses. */
import { readFileSync } from 'node:fs';
import { built, text } from './built.js';

/** @import { Decoder } from './decoders.js' */

const { kvVocabulary, readBankHistory, readHistory, readListAppendHistory, registerVocabulary } =
  await built('sim/dist/check/index.js');
const { formatFaults, parseFaults } = await built('sim/dist/nemesis/index.js');
const { formatScenario, readScenario } = await built('scenarios/dist/core/index.js');
const { formatQuorumSetting, parseQuorumSetting } = await built('scenarios/dist/store/measure/setting.js');
const { DEFAULT_LINK, formatLink, readLink } = await built('lab/dist/link/lab-link.js');
const { DEFAULT_LINK: DEFAULT_DATA_LINK, formatDataLink, readDataLink } = await built('lab/dist/data/link.js');
const { formatRoute, parseRoute } = await built('dashboard/dist/page/cluster/route.js');
const sections = await built('dashboard/dist/page/views/route.js');
const { parametersIn, readBody } = await built('dashboard/dist/http/body.js');
const { parseTypedKey } = await built('dashboard/dist/page/cluster/calls/key.js');
const discovery = await built('patterns/dist/discovery/index.js');
const actorFrames = await built('actors/dist/calls/frames.js');
const addresses = await built('cluster/dist/protocol/addresses.js');
const { MembersFile } = await built('cluster/dist/node/members-file.js');
const { replaceText } = await built('cluster/dist/storage/text-file.js');
const { SimDisk } = await built('sim/dist/disk/index.js');

const sample = (/** @type {string} */ name) =>
  readFileSync(new URL(`../../../packages/sim/src/check/testdata/${name}`, import.meta.url)).subarray(0, 2000);
const faults = [
  { kind: 'kill', atMs: 400, forMs: 20, nodes: ['n1'] },
  { kind: 'cut', atMs: 1, forMs: 2, shape: 'one', cuts: [{ from: 'n1', to: 'n2' }] },
];

/** @param {Uint8Array} input */
async function members(input) {
  const disk = new SimDisk();
  await disk.makeDirectory('/data');
  await replaceText(disk, '/data', 'members.json', input.toString());
  return new MembersFile({ disk, log: { warn() {} } }, '/data').read();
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
    decode: async (input) => parametersIn(await readBody([input])),
  },
  'typed keys': {
    errors: [],
    samples: ['a/b\\x00\\u{1f44b}\\\\'],
    decode: (input) => parseTypedKey(input.toString()),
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
