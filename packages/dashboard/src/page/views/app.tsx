import type { Signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { usePolling } from '../use-polling.ts';
import { fetchSession } from './requests.ts';
import { formatRoute, type Route } from './route.ts';
import { Problem, SectionView } from './section-view.tsx';

const SESSION_POLL_MS = 30_000;

export function App({ route }: { readonly route: Signal<Route> }): JSX.Element {
  const { shown, refresh } = usePolling('session', SESSION_POLL_MS, fetchSession);
  const { value: session, problem } = shown.value;
  const open = session?.sections.find(({ id }) => id === route.value.section) ?? session?.sections[0];
  useEffect(() => {
    if (open !== undefined) document.title = `${open.title} · ${session?.title}`;
  }, [open?.title, session?.title]);
  return (
    <>
      <header>
        <h1>{session?.title ?? 'Quorate dashboard'}</h1>
        {session !== undefined && <span class="badge neutral">{session.backend}</span>}
        {session?.isReadOnly === true && <span class="badge warning">Read-only</span>}
      </header>
      {session === undefined || open === undefined ? (
        <main class="live">{problem !== undefined && <Problem text={problem} retry={refresh} />}</main>
      ) : (
        <>
          <nav class="tabs" aria-label="Sections">
            {session.sections.map(({ id, title }) => (
              <a
                key={id}
                href={formatRoute({ section: id, params: {} })}
                aria-current={id === open.id ? 'page' : undefined}
              >
                {title}
              </a>
            ))}
          </nav>
          <SectionView
            key={open.id}
            route={{ section: open.id, params: route.value.params }}
            isReadOnly={session.isReadOnly}
          />
        </>
      )}
    </>
  );
}
