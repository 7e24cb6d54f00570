/** Entry point of `npm run fuzz`. Exits with status 1 if a decoder fails. */
import { parseArgs } from 'node:util';
import { DECODERS } from './decoders.js';
import { fuzz } from './fuzz.js';

const HELP = `npm run fuzz -- [options] [DECODER…]

Feeds mutated and random input to the decoders of untrusted data. Within memory and time limits, each must
return a value that survives a round trip, or throw one of its expected errors.

  --seconds N    CPU seconds per decoder (default: 60)
  --seed N       seed for the inputs (default: 1)
  --input N      run only this input of the seed, to reproduce a failure
  --list         list the decoders`;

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
const print = (/** @type {string} */ text) => void process.stdout.write(`${text}\n`);
if (values.help) print(HELP);
else if (values.list) for (const name of names) print(name);
else await run(positionals.length === 0 ? names : positionals);

/** @param {readonly string[]} chosen */
async function run(chosen) {
  const [seed, ms] = [Number(values.seed), Number(values.seconds) * 1000];
  const one = values.input === undefined ? {} : { from: Number(values.input), count: 1 };
  let failures = 0;
  for (const name of chosen) {
    if (!names.includes(name)) throw new RangeError(`unknown decoder ${name}; run with --list to see the names`);
    const { inputs, values: decoded, rejections, failure } = await fuzz(name, { seed, ms, ...one });
    print(`${name}: ${inputs} inputs, ${decoded} decoded, ${rejections} rejected`);
    if (failure === undefined) continue;
    failures += 1;
    print(`  FAILED at input ${failure.nth}: ${failure.what}\n  ${failure.input ?? ''}`);
    print(`  to reproduce: npm run fuzz -- --seed ${seed} --input ${failure.nth} '${name}'`);
  }
  print(`${chosen.length} decoders, ${failures} failures`);
  process.exitCode = failures > 0 ? 1 : 0;
}
