import { trial } from '../../trial.ts';
import { emergentLeader } from './election-emergent.ts';
import { externalLeader } from './election-external.ts';
import { leaseElection, slowStore } from './election-lease.ts';
import { bully, ring } from './election-names.ts';

export const election = {
  'lease election': trial(leaseElection),
  'lease election, slow store': trial(slowStore),
  bully: trial(bully),
  ring: trial(ring),
  'emergent leader': trial(emergentLeader),
  'external leader': trial(externalLeader),
};
