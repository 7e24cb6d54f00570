/** `npm run fuzz -- --help`. The exit status is 1 when a decoder has done what none may do. */
import { parseArgs } from 'node:util';
import { DECODERS } from './decoders.js';
import { fuzz } from './fuzz.js';

const HELP = `npm run fuzz -- [options] [DECODER…]

Gives every decoder that is open to a network what is nearly valid, and what is not at all: each answers with a value that encodes back to the same, or
with an error of its kind, within bounded memory and time.

  --seconds N    so long each, as the processor counts (60)
  --seed N       other inputs (1)
  --input N      this one input of the seed alone
  --list         the names of the decoders`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '60' },
    seed: { type: 'string', default: '1' },
    input: { type: 'string' },
    list: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const names = Object.keys(DECODERS);
const say = (/** @type {string} */ text) => void process.stdout.write(`${text}\n`);
if (values.help) say(HELP);
else if (values.list) for (const name of names) say(name);
else await run(positionals.length === 0 ? names : positionals);

/** @param {readonly string[]} chosen */
async function run(chosen) {
  const [seed, ms] = [Number(values.seed), Number(values.seconds) * 1000];
  const one = values.input === undefined ? {} : { from: Number(values.input), count: 1 };
  let failures = 0;
  for (const name of chosen) {
    if (!names.includes(name)) throw new RangeError(`there is no decoder ${name}: see --list`);
    const { inputs, values: understood, refusals, failure } = await fuzz(name, { seed, ms, ...one });
    say(`${name}: ${inputs} inputs, ${understood} understood, ${refusals} refused`);
    if (failure === undefined) continue;
    failures += 1;
    say(`  FAILED at input ${failure.nth}: ${failure.what}\n  ${failure.input ?? ''}`);
    say(`  again: npm run fuzz -- --seed ${seed} --input ${failure.nth} '${name}'`);
  }
  say(`${chosen.length} decoders, ${failures} failures`);
  process.exitCode = failures > 0 ? 1 : 0;
}
