import { disableRule } from '../link/raft-rules.ts';
import { DRAINED } from './drained.ts';
import { Driver } from './driver.ts';
import { minimiseFaults } from './minimise-faults.ts';
import type { Minimise, ToWorker } from './protocol.ts';

const driver = new Driver((message) => postMessage(message));
addEventListener('message', ({ data }: MessageEvent<ToWorker | Minimise>) => {
  if ('link' in data) disableRule(data.link.rule?.isOut === true ? data.link.rule.name : undefined);
  if (data.kind === 'minimise')
    minimiseFaults(data.link, (fewer) => postMessage(fewer), DRAINED).catch((error: Error) =>
      postMessage({ problem: error.message }),
    );
  else driver.handle(data);
});
