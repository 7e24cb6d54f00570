import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { ActionsView } from './actions-view.tsx';
import { Discarded } from './discarded.tsx';
import { EventsView } from './events-view.tsx';
import { LogView } from './log-view.tsx';
import { NodePanel } from './node-panel.tsx';
import { VerdictView } from './verdict-view.tsx';
import { PANELS, type Panel, type ViewProps } from './view-state.ts';

const TITLES: Readonly<Record<Panel, string>> = {
  events: 'Events',
  log: 'Log',
  node: 'Node',
  actions: 'Actions',
  verdict: 'Verdict',
};

const VIEWS: Readonly<Record<Panel, (props: ViewProps) => JSX.Element>> = {
  events: EventsView,
  log: LogView,
  node: NodePanel,
  actions: ActionsView,
  verdict: VerdictView,
};

/**
 * Many buttons disappear when pressed. Move the focus to the selected tab then, instead of losing it to the top of the
 * page.
 */
function keepFocus({ target }: Event): void {
  if (!(target instanceof HTMLButtonElement)) return;
  requestAnimationFrame(() => {
    if (document.activeElement !== document.body) return;
    document.querySelector<HTMLElement>('[role="tab"][aria-selected="true"]')?.focus({ preventScroll: true });
  });
}

/** Tabs with different views of the current time. */
export function Panels({ player, viewState }: ViewProps): JSX.Element {
  const tabs = useRef<HTMLDivElement>(null);
  const section = useRef<HTMLElement>(null);
  useEffect(() => section.current?.addEventListener('click', keepFocus), []);
  const open = viewState.panel.value;
  const View = VIEWS[open];
  const move = (by: number): void => {
    const next = PANELS[(PANELS.indexOf(open) + by + PANELS.length) % PANELS.length]!;
    viewState.panel.value = next;
    tabs.current?.querySelector<HTMLElement>(`#tab-${next}`)?.focus();
  };
  return (
    <section ref={section} class="panels">
      <div
        ref={tabs}
        class="tabs"
        role="tablist"
        aria-label="Views"
        onKeyDown={(event) => {
          if (event.key === 'ArrowRight') move(1);
          else if (event.key === 'ArrowLeft') move(-1);
          else if (event.key === 'Home' || event.key === 'End') {
            event.preventDefault();
            move((event.key === 'Home' ? 0 : PANELS.length - 1) - PANELS.indexOf(open));
          }
        }}
      >
        {PANELS.map((panel) => (
          <button
            key={panel}
            type="button"
            role="tab"
            id={`tab-${panel}`}
            aria-selected={panel === open}
            aria-controls="panel"
            tabindex={panel === open ? 0 : -1}
            onClick={() => {
              viewState.panel.value = panel;
            }}
          >
            {TITLES[panel]}
          </button>
        ))}
      </div>
      <Discarded player={player} />
      <div id="panel" class="panel" role="tabpanel" aria-labelledby={`tab-${open}`}>
        <View player={player} viewState={viewState} />
      </div>
    </section>
  );
}
