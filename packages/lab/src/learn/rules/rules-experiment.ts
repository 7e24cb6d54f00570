/** An experiment that disables one of Raft's safety rules, and searches for a run in which that matters. */
import type { RuleName } from '../../link/raft-rules.ts';
import type { ExperimentText } from '../experiment.ts';

export interface RuleOption {
  readonly name: RuleName;
  /** The rule, in one sentence. */
  readonly rule: string;
  /** What goes wrong without the rule. */
  readonly why: string;
}

export interface RulesExperiment extends ExperimentText {
  readonly kind: 'rules';
  /** The question is about the first option. */
  readonly options: readonly RuleOption[];
}
