import { CRC32C, seal, sipHash, sipKey, unseal } from '@quorate/patterns/integrity';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { InstantExperiment } from '../../experiment.ts';

const MESSAGES = 1000;
const KEY = sipKey(Uint8Array.from({ length: 16 }, (_, i) => 7 * i));

/** Computes a message authentication code (MAC), which requires the secret key. */
function keyed(bytes: Uint8Array): string {
  const hash = { high: 0, low: 0 };
  sipHash(KEY, bytes, hash);
  return `${hash.high} ${hash.low}`;
}

/** Alters 1,000 messages in transit, and counts how many the checksum and the MAC detect. */
function change(isPerson: boolean): { readonly byChecksum: number; readonly byKey: number } {
  const random = new SeededStream(parseSeed('16'), 'messages');
  let [byChecksum, byKey] = [0, 0];
  for (let i = 0; i < MESSAGES; i++) {
    const message = new TextEncoder().encode(`payment ${i}: 10 euros to Ann`);
    const [sent, sum] = [seal(CRC32C, message), keyed(message)];
    let arrived = sent;
    if (isPerson) {
      // An attacker who changes the message can also recompute its checksum.
      arrived = seal(CRC32C, new TextEncoder().encode(`payment ${i}: 9000 euros to Eve`));
    } else {
      arrived[random.below(message.length)]! ^= 1 << random.below(8);
    }
    const text = unseal(CRC32C, arrived);
    if (text === undefined) byChecksum += 1;
    if (keyed(arrived.subarray(0, arrived.length - CRC32C.sizeBytes)) !== sum) byKey += 1;
  }
  return { byChecksum, byKey };
}

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A shop tells its bank: “10 euros to Ann.” The message ends with a checksum, a number computed from its text. If a faulty cable changes a letter, the checksum no longer matches and the bank rejects the message. One day an attacker gains access to that cable.',
  question: {
    text: 'The attacker changes the text to “9000 euros to Eve”. Does the bank notice?',
    answers: ['Yes: the checksum no longer matches', 'No'],
  },
  controls: [{ kind: 'choice', label: 'The text is changed by', options: ['an attacker', 'a faulty cable'], start: 0 }],
  hint: 'What does a checksum protect against?',
  run(who) {
    const { byChecksum, byKey } = change(who === 0);
    return {
      summary: `Of ${MESSAGES} altered messages, the checksum detects ${byChecksum}, and a message authentication code (MAC) detects ${byKey}.`,
      figures: [
        [byChecksum.toLocaleString('en'), 'of 1,000 detected by the checksum'],
        [byKey.toLocaleString('en'), 'detected by the MAC'],
      ],
      answer: byChecksum > MESSAGES / 2 ? 0 : 1,
      picture: {
        kind: 'bars',
        bars: [
          { name: 'checksum', amount: byChecksum, text: `${byChecksum}`, look: byChecksum === 0 ? 'bad' : 'good' },
          { name: 'MAC', amount: byKey, text: `${byKey}`, look: 'good' },
        ],
      },
    };
  },
  why: 'Anyone can compute the checksum of an altered message, so it detects accidents but not attacks. A message authentication code needs a secret key that only the shop and the bank know. In practice, use TLS on every connection, including those inside your own network.',
  sources: [
    { name: 'Checksums and digests', path: 'packages/patterns/src/integrity/digest.ts' },
    { name: 'SipHash', path: 'packages/patterns/src/integrity/siphash.ts' },
  ],
};
