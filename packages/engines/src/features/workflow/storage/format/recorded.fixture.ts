/**
 * The workflows whose journals are in `testdata`. Later releases must replay those, so neither the files nor these
 * calls may change. For a new format, add a file with the `history()` of the same four runs.
 */
import { SagaRefusal } from '@quorate/patterns/transactions';
import type { Coordinator } from '../../../../coordinator.ts';
import type { Workflow } from '../../api/workflow.ts';
import type { WorkflowScope } from '../../definition/scope.ts';

/** @param onEnd Called with what the function returns or throws. */
export function defineRecorded(
  shared: Coordinator,
  onEnd: (id: string, end: unknown) => void,
): Record<'orders' | 'shipping', Workflow<string>> {
  const shipping = shared.workflow('shipping', async (_, item: string) => {
    if (item !== 'lamp') throw new RangeError('no such item');
    return `sent ${item}`;
  });
  const run = async (wf: WorkflowScope, item: string): Promise<unknown> => {
    const compensate = (): void => {};
    const reserve = ({ attempt }: { attempt: number }): unknown =>
      attempt > 1 ? 'shelf 3' : Promise.reject(new Error('busy'));
    const shelf = await wf.step('reserve', reserve, { compensate });
    await wf.step('gift wrap', () => Promise.reject(new SagaRefusal('no paper')), { compensate }).catch(() => {});
    const payment = await wf.receive('payment', { timeoutMs: 60_000 });
    if (payment === undefined) throw new Error('not paid');
    const parcels = await Promise.all([wf.child('parcel', shipping, item), wf.child('parcel', shipping, item)]);
    return [
      shelf,
      payment,
      parcels,
      await Promise.race([wf.receive('review'), wf.sleep('wait', 1000).then(() => 'sleep')]),
    ];
  };
  const orders = shared.workflow('orders', (wf, item: string) => {
    const ending = run(wf, item);
    ending.then(
      (value) => onEnd(wf.id, value),
      (error) => onEnd(wf.id, String(error)),
    );
    return ending;
  });
  return { orders, shipping };
}
