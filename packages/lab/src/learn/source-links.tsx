import type { JSX } from 'preact';
import type { Source } from './experiment.ts';

/** Links to the source files that the experiment runs. The build copies them into one page of the site. */
export function SourceLinks({ sources }: { readonly sources: readonly Source[] }): JSX.Element {
  return (
    <div class="sources">
      <span>The code that just ran:</span>
      <ul>
        {sources.map(({ name, path }) => (
          <li key={path}>
            <a href={`code.html#${path}`} title={path} target="_blank" rel="noreferrer">
              {name}
            </a>
          </li>
        ))}
      </ul>
    </div>
  );
}
