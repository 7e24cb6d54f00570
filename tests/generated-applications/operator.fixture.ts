/** The operator's actions. Before one that discards work, the operator looks at what it will discard. */
import type { EngineError } from '@quorate/engines';
import type { Application } from './application.fixture.ts';
import { targetOf } from './calls.fixture.ts';
import { type Group, type Inventory, inventoryOf, type WorkflowName } from './inventory.fixture.ts';
import type { Operation } from './plan.fixture.ts';

/** Whether no worker may run during the operation, because the operator must know exactly what it discards. */
export const needsStandstill = (operation: Operation): boolean =>
  operation.kind === 'delete run' ||
  operation.kind.startsWith('seek') ||
  (operation.kind === 'cancel run' && operation.workflow === 'digests');

export async function operate(application: Application, operation: Operation): Promise<void> {
  const inventory = await inventoryOf(application);
  if (operation.kind === 'redrive') return redriveAll(application, inventory, operation.afterUndone);
  if ('workflow' in operation) return changeRun(application, inventory, operation);
  const group = inventory.groups[operation.choice % inventory.groups.length];
  if (group !== undefined) await changeGroup(application, inventory, group, operation);
}

export async function repair(application: Application, inventory: Inventory): Promise<void> {
  for (const { stream, name } of inventory.groups) await stream.resume(name);
  await redriveAll(application, inventory, 'keep');
}

/** An operator accepts a refusal, such as that of a run whose state has just changed. */
function ignoreRefusal(error: EngineError): false {
  if (error.code !== 'refused') throw error;
  return false;
}

async function redriveAll(
  application: Application,
  inventory: Inventory,
  afterUndone: 'keep' | 'repeat',
): Promise<void> {
  const { shared, setting } = application;
  const { ledger } = setting;
  const failed = inventory.sightings.filter(({ state }) => state === 'failed');
  for (const [place, { id, state }] of inventory.runs) {
    if (state !== 'failed' && state !== 'stuck') continue;
    const workflow = application[place.split('/')[0] as WorkflowName];
    await workflow.redrive(id).catch(async (error: EngineError) => {
      if (error.reason !== 'redrive-undecided') throw error;
      const received = failed.filter((each) => each.place === place && each.holder === 'run').map(({ token }) => token);
      const signals = received.filter((token) => ledger.sendings.get(token)?.input.kind !== 'start');
      if (afterUndone === 'repeat') ledger.discard(signals, 'a redrive that waits for new signals');
      await workflow.redrive(id, { afterUndone });
    });
  }
  const queues = failed.filter(({ holder }) => holder === 'queue' || holder === 'intake').map(({ place }) => place);
  for (const queue of new Set(queues)) await shared.admin.queue(queue).redriveAll();
  for (const { stream, name } of inventory.groups) await stream.redrive(name);
  if (!setting.shape.targets.includes('outbox')) return;
  const { outbox } = application;
  for (const key of new Set((await outbox.deadLetters()).map(({ key }) => key))) await outbox.redrive(key);
}

async function changeRun(
  application: Application,
  { sightings, runs }: Inventory,
  { kind, workflow, id }: Extract<Operation, { workflow: string }>,
): Promise<void> {
  const { ledger } = application.setting;
  const place = `${workflow}/${id}`;
  const held = sightings.filter(({ token, holder }) => {
    const input = ledger.sendings.get(token)?.input;
    const isOwn = input !== undefined && 'id' in input && input.id === id && targetOf(input) === workflow;
    return isOwn && (holder === 'run' || holder === 'inbox' || holder === 'intake');
  });
  const discard = (some: typeof held, reason: string): void =>
    ledger.discard(
      some.map(({ token }) => token),
      reason,
    );
  if (kind === 'delete run') {
    if (!(await application[workflow].delete(id).catch(ignoreRefusal))) return;
    ledger.deleted.add(place);
    return discard(held, 'deletion');
  }
  ledger.cancelled.add(place);
  // A cancelled order can still be read, but the next digest replaces a cancelled one.
  if (!(await application[workflow].cancel(id).catch(ignoreRefusal)) || workflow === 'orders') return;
  // A failed run receives no more signals, so its next run must get the others.
  discard(runs.get(place)?.state === 'failed' ? held.filter(({ holder }) => holder === 'run') : held, 'cancellation');
}

async function changeGroup(
  application: Application,
  { sightings }: Inventory,
  { stream, name, isTrigger, handled }: Group,
  { kind, choice }: Extract<Operation, { choice: number }>,
): Promise<void> {
  const { ledger } = application.setting;
  ledger.note(`the group is ${stream.name}/${name}`);
  if (kind === 'pause' || kind === 'resume') return stream[kind](name);
  if (isTrigger) ledger.hasReorderedTriggers = true;
  if (kind === 'skip') return void (await stream.skip(name));
  if (kind === 'seek back') {
    // This replays an event, so without a confirmation it may discard none.
    const position = handled.at(-1 - (choice % 2));
    if (position !== undefined) await stream.seek(name, position).catch(ignoreRefusal);
    return;
  }
  const unhandled = sightings.filter(
    ({ place, holder }) => place === `${stream.name}/${name}` && holder === 'partition',
  );
  await stream.seek(name, 'latest');
  ledger.discard(
    unhandled.map(({ token }) => token),
    'seek',
  );
}
