import type { Intervention } from '@quorate/scenarios/core';
import type { JSX } from 'preact';
import { type Choice, ChoiceMenu } from '../parts/choice-menu.tsx';
import type { NodeView } from '../record/recording.ts';
import type { Point } from './geometry.ts';

/** The menu of faults and repairs for one node. */
export function Menu({
  node,
  isDisconnected,
  isTooLate,
  ...menu
}: {
  readonly node: NodeView;
  /** Whether the user has disconnected this node. It can also be isolated by what happens to the others. */
  readonly isDisconnected: boolean;
  /** Whether the faults of the run have ended. */
  readonly isTooLate: boolean;
  readonly place: Point;
  act(kind: Intervention['kind']): void;
  close(): void;
}): JSX.Element {
  if (isTooLate) return <ChoiceMenu {...menu} name={node.name} choices={[TOO_LATE]} act={menu.close} />;
  return <ChoiceMenu name={node.name} choices={choicesOf(node, isDisconnected)} {...menu} />;
}

type Act = Choice<Intervention['kind']>;

const TOO_LATE = { kind: 'close', text: 'The run has ended', means: 'go back in time to inject a fault' };
const KILL: Act = { kind: 'kill', text: 'Kill', means: 'stop its process immediately' };
const PAUSE: Act = { kind: 'pause', text: 'Pause', means: 'suspend it without its knowledge' };
const CUT: Act = { kind: 'cut', text: 'Disconnect', means: 'partition it from the others' };

function choicesOf({ process }: NodeView, isDisconnected: boolean): readonly Act[] {
  const network: Act = isDisconnected ? { kind: 'mend', text: 'Reconnect', means: 'end its network partition' } : CUT;
  switch (process) {
    case 'down':
      return [{ kind: 'start', text: 'Restart', means: 'recover from its disk' }, network];
    case 'running':
      return [KILL, PAUSE, network];
    case 'paused':
    case 'asleep':
      return [{ kind: 'resume', text: 'Resume', means: 'continue where it was paused' }, KILL, network];
  }
}
