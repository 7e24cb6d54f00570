export type { Mutant, Plan } from './mutant.ts';
export { mutants } from './mutants.ts';
export { applyMutation, type Mutation, partsOf } from './mutation.ts';
export {
  brokenPipelines,
  damagedVoter,
  drawn,
  forgetfulPair,
  forgetfulVoter,
  holdersSleep,
  largeSnapshotsAreSent,
  largeValuesOutliveTheirEntries,
  leaderSleeps,
  leaderWakesAlone,
  lostAnswers,
  membersComeAndGo,
  olderCopies,
  reignsCutShort,
  rightsComeAndGo,
  voterForgets,
} from './plans.ts';
