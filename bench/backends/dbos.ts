import { launchDbos, loadDbos } from '../workflows/dbos.ts';
import { type Opening, SIGNALS, STEPS, type System } from './system.ts';

/** A run executes in the process that starts it, which is faster than through one of DBOS's queues. */
export async function open({ url, onHandled }: Opening): Promise<System> {
  const dbos = loadDbos();
  const takeSteps = async (steps: number): Promise<void> => {
    for (let n = 0; n < steps; n++) await dbos.runStep(async () => n, { name: `step ${n}` });
  };
  const listen = async (steps: number): Promise<void> => {
    await takeSteps(steps);
    for (let n = 0; n <= SIGNALS; n++) {
      if (n > 0) await dbos.recv('go', 60);
      await dbos.runStep(async () => onHandled!(), { name: `mark ${n}` });
    }
  };
  const stepper = dbos.registerWorkflow<string>(() => takeSteps(STEPS), { name: 'steps' });
  const listener = dbos.registerWorkflow(listen, { name: 'listener' });
  await launchDbos(dbos, url, onHandled !== undefined);
  return {
    run: async (workflowID, payload) => (await dbos.startWorkflow(stepper, { workflowID })(payload)).getResult(),
    listen: (workflowID, steps) => dbos.startWorkflow(listener, { workflowID })(steps),
    signal: (id, _, payload) => dbos.send(id, payload, 'go'),
  };
}
