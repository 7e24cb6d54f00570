import { useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { Excerpt, View } from '../../views.ts';
import { fetchView } from '../requests.ts';
import { usePolling } from '../use-polling.ts';
import { ActionButtons, useActions } from './actions.tsx';
import { BlockView } from './block-view.tsx';
import { FullValue } from './full-value.tsx';
import { reloads } from './navigate.ts';
import { formatRoute, type Route } from './route.ts';
import { type Scope, ScopeContext } from './scope.ts';
import { ValueView } from './value-view.tsx';

const POLL_MS = 3000;
const LIVE_POLL_MS = 1000;
/** A search reads much more than it shows. */
const SEARCH_POLL_MS = 30_000;

interface Props {
  readonly route: Route;
  readonly isReadOnly: boolean;
  /** Shown below the view. */
  readonly children: ComponentChildren;
}

interface Shown {
  readonly hash: string;
  /** How many actions had ended when the view was requested. */
  readonly actionsDone: number;
  readonly view: View;
}

/** Polls the view that `route` selects, and runs its actions. */
export function SectionView({ route, isReadOnly, children }: Props): JSX.Element {
  const hash = formatRoute(route);
  const actionsDone = useSignal(0);
  const everyMs = 'search' in route.params ? SEARCH_POLL_MS : POLL_MS;
  // The previous view stays on screen while the next one loads, which keeps the focus and the scroll position.
  const { shown, refresh } = usePolling<Shown>(
    route.section,
    (last) => (last?.view.isLive === true ? LIVE_POLL_MS : everyMs),
    async () => ({ hash, actionsDone: actionsDone.peek(), view: await fetchView(route) }),
    `${reloads.value} ${hash}`,
  );
  const { start, isBusy, successes, feedback } = useActions(route, () => {
    actionsDone.value++;
    refresh();
  });
  const expanded = useSignal<Excerpt | undefined>(undefined);
  const expand = (excerpt?: Excerpt): void => {
    expanded.value = excerpt;
  };
  useLayoutEffect(() => expand(), [hash]);
  const { value, problem } = shown.value;
  const isCurrent = value?.hash === hash;
  const view = isCurrent || problem === undefined ? value?.view : undefined;
  const scope: Scope = {
    route,
    isReadOnly,
    shownHash: value?.hash,
    isBusy: isBusy || !isCurrent || (value.actionsDone < actionsDone.value && problem === undefined),
    hrefOf: ({ section = route.section, ...params }) => formatRoute({ section, params }),
    successes,
    start,
    expand,
  };
  return (
    <ScopeContext.Provider value={scope}>
      <main aria-busy={!isCurrent && problem === undefined}>
        {problem !== undefined && <Problem text={problem} isStale={view !== undefined} retry={refresh} />}
        {view === undefined && problem === undefined && <p class="loading">Loading…</p>}
        {view !== undefined && <Heading view={view} />}
        {view?.blocks.map((block, position) => (
          // A table keeps its selection when a block appears above it. Its title may have a count.
          <BlockView key={block.kind === 'table' ? (block.search ?? block.title) : position} block={block} />
        ))}
        {children}
        {feedback}
        {expanded.value !== undefined && <FullValue excerpt={expanded.value} onClose={() => expand()} />}
      </main>
    </ScopeContext.Provider>
  );
}

function Heading({ view: { title, trail = [], badges = [], actions = [] } }: { readonly view: View }): JSX.Element {
  return (
    <div class="heading">
      {trail.length > 0 && (
        <nav class="trail" aria-label="Breadcrumb">
          {trail.map((link, position) => (
            <span key={position}>
              <ValueView value={link} />
            </span>
          ))}
        </nav>
      )}
      <h2>{title}</h2>
      <ValueView value={{ kind: 'group', values: badges }} />
      <ActionButtons actions={actions} />
    </div>
  );
}

interface ProblemProps {
  readonly text: string;
  /** Whether older data is still on screen. */
  readonly isStale?: boolean;
  retry(): void;
}

export function Problem({ text, isStale = false, retry }: ProblemProps): JSX.Element {
  return (
    <div class="notice bad" role="alert">
      <p>
        <strong>{isStale ? 'The data below is out of date.' : 'This view could not be loaded.'}</strong> {text}
      </p>
      <button type="button" onClick={retry}>
        Try again
      </button>
    </div>
  );
}
