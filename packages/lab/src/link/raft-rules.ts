/**
 * The Raft safety rules that the lab can disable, named after the mutants in `@quorate/scenarios/mutants`. Each has the
 * first seed to try and the length of a run.
 *
 * `tools/lab/rules.js` compiles each mutant into the page's worker behind a switch. The published cluster code has no
 * such switches.
 */
export const RULES: Readonly<Record<RuleName, { readonly seed: number; readonly seconds: number }>> = {
  'vote-twice': { seed: 12, seconds: 40 },
  'acknowledge-before-sync': { seed: 1000, seconds: 10 },
  'commit-old-term': { seed: 2, seconds: 5 },
  'new-disk-votes': { seed: 1, seconds: 12 },
  'stale-lease-read': { seed: 3, seconds: 5 },
};

export type RuleName =
  'vote-twice' | 'acknowledge-before-sync' | 'commit-old-term' | 'new-disk-votes' | 'stale-lease-read';

export const RULE_NAMES: readonly RuleName[] = Object.keys(RULES) as RuleName[];

/** The name of the global variable that the switches read. */
export const SWITCH = 'ruleTakenOut';

/**
 * Disables a rule in this worker, or enables all rules if `rule` is undefined. It has no effect in a build without the
 * switches.
 */
export function disableRule(rule: RuleName | undefined): void {
  (globalThis as { [SWITCH]?: RuleName | undefined })[SWITCH] = rule;
}
