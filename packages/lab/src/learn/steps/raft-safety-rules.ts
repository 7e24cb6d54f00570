import type { RulesExperiment } from '../rules/rules-experiment.ts';

export const experiment: RulesExperiment = {
  kind: 'rules',
  situation:
    'Three nodes replicate one log, and an entry is committed once two have stored it. One node’s disk fails and is replaced with an empty one. A safety rule forbids that node to vote until it has caught up. Someone finds this too strict: it is only a vote.',
  question: {
    text: 'The rule is disabled. What can happen?',
    answers: [
      'Nothing: the others have the log',
      'A new leader lacks committed entries',
      'The nodes can no longer elect a leader',
    ],
  },
  options: [
    {
      name: 'new-disk-votes',
      rule: 'A node that lost its disk does not vote',
      why: 'A node with an empty log votes for any candidate, even one that lacks committed entries.',
    },
    {
      name: 'acknowledge-before-sync',
      rule: 'Sync an entry to disk before acknowledging it',
      why: 'Otherwise a power failure can erase an acknowledged entry.',
    },
    {
      name: 'commit-old-term',
      rule: 'A new leader first commits an entry of its own term',
      why: 'Until then, another leader can overwrite entries of earlier terms, even if a quorum has stored them.',
    },
    {
      name: 'vote-twice',
      rule: 'Persist each vote',
      why: 'A node that forgets its vote can vote twice, so two candidates can win the same term.',
    },
    {
      name: 'stale-lease-read',
      rule: 'After a pause, confirm leadership before serving a read',
      why: 'Another leader may have been elected meanwhile, and have committed newer writes.',
    },
  ],
  hint: 'Enable the rule again, or disable another.',
  why: 'Each rule guards against a rare coincidence. A simulation provokes such coincidences on purpose, and finds in seconds what could take years to appear in production. Quorate’s own tests inject these same bugs, to prove that the simulation catches them.',
  sources: [
    { name: 'The rules', path: 'packages/patterns/src/consensus/raft/rules.ts' },
    { name: 'The injected bugs', path: 'packages/scenarios/src/mutants/mutants.ts' },
  ],
};
