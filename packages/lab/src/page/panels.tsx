import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { DoingsView } from './doings-view.tsx';
import { Forgotten } from './forgotten.tsx';
import { LogView } from './log-view.tsx';
import { PANELS, type Panel, type ViewProps } from './looks.ts';
import { MachineView } from './machine-view.tsx';
import { StoryView } from './story-view.tsx';
import { VerdictView } from './verdict-view.tsx';

const TITLES: Readonly<Record<Panel, string>> = {
  story: 'Story',
  log: 'Facts',
  machine: 'Machine',
  doings: 'Actions',
  verdict: 'Verdict',
};

const VIEWS: Readonly<Record<Panel, (props: ViewProps) => JSX.Element>> = {
  story: StoryView,
  log: LogView,
  machine: MachineView,
  doings: DoingsView,
  verdict: VerdictView,
};

/** Many buttons here go away by being pressed. The keyboard then goes on at the open tab, not at the top of the page. */
function keepFocus({ target }: Event): void {
  if (!(target instanceof HTMLButtonElement)) return;
  requestAnimationFrame(() => {
    if (document.activeElement !== document.body) return;
    document.querySelector<HTMLElement>('[role="tab"][aria-selected="true"]')?.focus({ preventScroll: true });
  });
}

/** One of several views of the same instant. */
export function Panels({ player, looks }: ViewProps): JSX.Element {
  const tabs = useRef<HTMLDivElement>(null);
  const section = useRef<HTMLElement>(null);
  useEffect(() => section.current?.addEventListener('click', keepFocus), []);
  const open = looks.panel.value;
  const View = VIEWS[open];
  const move = (by: number): void => {
    const next = PANELS[(PANELS.indexOf(open) + by + PANELS.length) % PANELS.length]!;
    looks.panel.value = next;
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
              looks.panel.value = panel;
            }}
          >
            {TITLES[panel]}
          </button>
        ))}
      </div>
      <Forgotten player={player} />
      <div id="panel" class={`panel ${open}`} role="tabpanel" aria-labelledby={`tab-${open}`}>
        <View player={player} looks={looks} />
      </div>
    </section>
  );
}
