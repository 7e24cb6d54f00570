/** The state of the page that is not part of the run: the open panel and the selected node. */
import { type Signal, signal } from '@preact/signals';
import type { Player } from './player.ts';

export const PANELS = ['events', 'log', 'node', 'actions', 'verdict'] as const;
export type Panel = (typeof PANELS)[number];

export class ViewState {
  readonly panel: Signal<Panel> = signal('events');
  /** The node that the Node panel shows. */
  readonly machine: Signal<string> = signal('n1');
}

/** The props of every panel. */
export interface ViewProps {
  readonly player: Player;
  readonly viewState: ViewState;
}
