/** @import { Outcome } from './types.ts' */

/**
 * @typedef {object} Score
 * @property {string} family
 * @property {number} mutants
 * @property {number} killed
 * @property {number} timedOut
 * @property {number} accepted
 * @property {number} survived
 * @property {number} notCovered
 */

const HEAD = `# Mutation test results

Mutation testing makes one small change to a pattern at a time, and checks that a test of its family fails. A change (a mutant) swaps an operator, forces or shortens a condition, removes a statement, or shifts a constant by one.

| Column | Meaning |
|---|---|
| Killed | A test failed. |
| Timed out | The mutant hung or crashed the test process, which also counts as detected. |
| Accepted | No test can or needs to detect the mutant. \`tools/test/mutation/accepted/\` gives the reason. |
| Survived | All covering tests passed. |
| Not covered | No test reaches the mutated code. |
| Score | Killed and timed-out mutants, as a share of the tested mutants that are not accepted |

A family with a file in \`accepted/\` must have no surviving or uncovered mutants. Where fewer mutants were tested than exist, they are a random sample. With 80 mutants, the score is accurate to about 11 percentage points.

To regenerate this page, run \`npm run mutation\` and then \`npm run mutation -- --table\`.

| Family | Mutants | Tested | Killed | Timed out | Accepted | Survived | Not covered | Score |
|---|--:|--:|--:|--:|--:|--:|--:|--:|
`;

/**
 * @param {readonly Score[]} scores
 * @returns {string}
 */
export function tableOf(scores) {
  const rows = [...scores].sort((a, b) => (a.family < b.family ? -1 : 1));
  return HEAD + rows.map(rowOf).join('');
}

/** @param {Score} score */
function rowOf(score) {
  const { family, mutants, killed, timedOut, accepted, survived, notCovered } = score;
  const detected = killed + timedOut;
  const counts = [
    mutants,
    detected + accepted + survived + notCovered,
    killed,
    timedOut,
    accepted,
    survived,
    notCovered,
  ].map(grouped);
  return `| ${family} | ${counts.join(' | ')} | ${percent(detected, detected + survived + notCovered)} |\n`;
}

/** @param {number} count */
const grouped = (count) => String(count).replace(/\B(?=(\d{3})+$)/g, ',');

/** Rounds down, so that 100% means every mutant. @param {number} part @param {number} whole */
const percent = (part, whole) => (whole === 0 ? '–' : `${(Math.floor((part / whole) * 1000) / 10).toFixed(1)} %`);

/**
 * @param {string} family
 * @param {number} mutants The total number of mutants, including untested ones.
 * @param {readonly { readonly outcome: Outcome, readonly isAccepted: boolean }[]} results
 * @returns {Score}
 */
export function scoreOf(family, mutants, results) {
  const of = (/** @type {Outcome} */ outcome) =>
    results.filter((each) => each.outcome === outcome && !each.isAccepted).length;
  const accepted = results.filter((each) => each.isAccepted).length;
  return {
    family,
    mutants,
    killed: of('killed'),
    timedOut: of('ran-on'),
    accepted,
    survived: of('survived'),
    notCovered: of('not-covered'),
  };
}
