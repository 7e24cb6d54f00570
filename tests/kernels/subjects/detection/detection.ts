import { trial } from '../../trial.ts';
import { allToAll, central, gossipHeartbeat, ringHeartbeat, swim } from './detection-many.ts';
import { phiDetector, probe, probeRelay, slowPhiDetector, timeoutDetector } from './detection-one.ts';

export const detection = {
  timeout: trial(timeoutDetector),
  'phi accrual': trial(phiDetector),
  'phi accrual, slow heartbeats': trial(slowPhiDetector),
  probe: trial(probe),
  'probe relay': trial(probeRelay),
  'all to all': trial(allToAll),
  ring: trial(ringHeartbeat),
  central: trial(central),
  'gossip heartbeat': trial(gossipHeartbeat),
  swim: trial(swim),
};
